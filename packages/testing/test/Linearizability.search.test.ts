/**
 * Tests the linearizability checker on histories with known verdicts, on thousands of small ones against a brute-force
 * checker, and on a large one.
 */
import * as History from "@effect-raft/testing/History"
import * as Linearizability from "@effect-raft/testing/Linearizability"
import type { Model } from "@effect-raft/testing/Model"
import * as Models from "@effect-raft/testing/Models"
import type { Operation, Outcome } from "@effect-raft/testing/Operation"
import { assert, describe, it } from "@effect/vitest"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { isLinearizable } from "./bruteForce.ts"
import { makeRng, randomHistory, register, simulatedHistory, unknownHistory } from "./randomHistory.ts"

type Action = Models.RegisterAction<number>
type Result = Models.RegisterResult<number>

const read: Action = { _tag: "Read" }
const write = (value: number): Action => ({ _tag: "Write", value })
const cas = (from: number, to: number): Action => ({ _tag: "CompareAndSet", from, to })
const ok = <R>(result: R): Outcome<R> => ({ _tag: "Ok", result })
const done = { _tag: "Ok", result: true } as const
const fail = { _tag: "Fail" } as const
const unknown = { _tag: "Unknown" } as const

/** Builds an operation from its client, interval, action and result. */
const op = <A, R = Result>(
  client: string,
  invoked: number,
  returned: number | undefined,
  action: A,
  outcome: Outcome<R>
): Operation<A, R> => ({ client, invoked, returned, action, outcome })

const verdict = (...history: ReadonlyArray<Operation<Action, Result>>) =>
  Linearizability.check(history, Models.register<number>(0))._tag

/** A counter that returns the sum, which reveals a command that was applied twice. */
const counter: Model<number, number, number> = { initial: 0, apply: (sum, add) => [sum + add, sum + add] }

describe("a history is linearizable when", () => {
  it("there are no operations", () => {
    assert.strictEqual(verdict(), "Linearizable")
  })

  it("a read during a write returns the value before it or after it", () => {
    for (const seen of [0, 1]) {
      const during = op("c2", 2, 3, read, ok<Result>(seen))
      assert.strictEqual(verdict(op("c1", 1, 4, write(1), done), during), "Linearizable")
    }
  })

  it("an unknown write takes effect long after its caller timed out", () => {
    const lost = op("c1", 1, 2, write(1), unknown)
    const before = op("c2", 3, 4, read, ok<Result>(0))
    const after = op("c2", 5, 6, read, ok<Result>(1))
    assert.strictEqual(verdict(lost, before, after), "Linearizable")
  })

  it("an operation that never returned takes effect, or does not", () => {
    const open = op("c1", 1, undefined, write(1), unknown)
    for (const seen of [0, 1]) assert.strictEqual(verdict(open, op("c2", 3, 4, read, ok<Result>(seen))), "Linearizable")
  })

  it("one operation returns at the moment at which another is invoked", () => {
    const wrote = op("c1", 1, 2, write(1), done)
    assert.strictEqual(verdict(wrote, op("c2", 2, 3, read, ok<Result>(0))), "Linearizable")
  })

  it("a write was overwritten before any read", () => {
    const first = op("c1", 1, 6, write(1), done)
    const second = op("c2", 2, 3, write(2), done)
    assert.strictEqual(
      verdict(first, second, op("c3", 4, 5, read, ok<Result>(2)), op("c3", 7, 8, read, ok<Result>(2))),
      "Linearizable"
    )
  })

  it("a compare-and-set fails because of a value that only an unknown write can have written", () => {
    const lost = op("c1", 1, 2, write(1), unknown)
    assert.strictEqual(verdict(lost, op("c2", 3, 4, cas(0, 5), ok<Result>(false))), "Linearizable")
  })
})

describe("a history is not linearizable when", () => {
  it("a read is stale", () => {
    const wrote = op("c1", 1, 2, write(1), done)
    assert.strictEqual(verdict(wrote, op("c2", 3, 4, read, ok<Result>(0))), "NotLinearizable")
  })

  it("two reads see two writes in alternation", () => {
    const writes = [op("c1", 1, 20, write(1), done), op("c2", 2, 21, write(2), done)]
    const reads = [1, 2, 1].map((seen, turn) => op("c3", 3 + 2 * turn, 4 + 2 * turn, read, ok<Result>(seen)))
    assert.strictEqual(verdict(...writes, ...reads), "NotLinearizable")
  })

  it("an update is lost: two compare-and-sets replaced the same value", () => {
    const first = op("c1", 1, 4, cas(0, 1), done)
    assert.strictEqual(verdict(first, op("c2", 2, 3, cas(0, 2), done)), "NotLinearizable")
  })

  it("a read sees a later write", () => {
    const early = op("c2", 1, 2, read, ok<Result>(1))
    assert.strictEqual(verdict(early, op("c1", 3, 4, write(1), done)), "NotLinearizable")
  })

  it("a command was applied twice", () => {
    const once = op("c1", 1, 2, 1, ok(1))
    const next = op("c1", 3, 4, 1, ok(3))
    assert.strictEqual(Linearizability.check([once, next], counter)._tag, "NotLinearizable")
  })

  it("an unknown write happened twice", () => {
    const lost = op("c1", 1, 2, write(1), unknown)
    const seen = op("c2", 3, 4, read, ok<Result>(1))
    const over = op("c2", 5, 6, write(2), done)
    const again = op("c2", 7, 8, read, ok<Result>(1))
    assert.strictEqual(verdict(lost, seen, over), "Linearizable")
    assert.strictEqual(verdict(lost, seen, over, again), "NotLinearizable")
  })

  it("a failed operation took effect", () => {
    const rejected = op("c1", 1, 2, write(1), fail)
    assert.strictEqual(verdict(rejected, op("c2", 3, 4, read, ok<Result>(0))), "Linearizable")
    assert.strictEqual(verdict(rejected, op("c2", 3, 4, read, ok<Result>(1))), "NotLinearizable")
  })

  it("one of many keys has a violation", () => {
    const on = (key: string, action: Action) => ({ ...action, key })
    const history = [
      op("c1", 1, 2, on("a", write(1)), done),
      op("c1", 3, 4, on("b", read), ok<Result>(0)),
      op("c1", 5, 6, on("a", read), ok<Result>(0))
    ]
    const found = Linearizability.check(history, Models.keyValue<number>(0))
    assert.strictEqual(found._tag === "NotLinearizable" && found.key, "a")
  })
})

describe("the verdict", () => {
  it("reports the stuck operation and the possible states, with a timeline", () => {
    const history = [
      op("c1", 1, 2, write(1), done),
      op("c2", 3, 7, write(2), unknown),
      op("c1", 4, 5, read, ok<Result>(2)),
      op("c3", 6, 8, read, ok<Result>(1)),
      op("c1", 9, 10, write(3), done)
    ]

    const found = Linearizability.check(history, Models.register<number>(0), { label })

    if (found._tag !== "NotLinearizable") return assert.fail(found._tag)
    assert.strictEqual(found.stuck, history[3])
    assert.deepStrictEqual(found.states, [2])
    assert.deepStrictEqual(found.prefix, history.slice(0, 3))
    assert.strictEqual(
      found.picture,
      [
        "  c1  |--write 1--| |--read = 2--|",
        "  c2               |--write 2------?",
        "> c3                              |--read = 1--|"
      ].join("\n")
    )
  })

  it("pictures at most maxPictured operations", () => {
    const history = [op("a", 1, 2, write(1), done), op("b", 3, 4, write(2), done), op("c", 5, 6, read, ok<Result>(1))]
    const rows = [1, 2, 3, 4].map((maxPictured) => {
      const found = Linearizability.check(history, Models.register<number>(0), { maxPictured })
      return found._tag === "NotLinearizable" ? found.picture.split("\n").length : 0
    })
    assert.deepStrictEqual(rows, [1, 2, 3, 3])
  })

  it("has a prefix that the model accepts, including unread writes", () => {
    const next = makeRng(7)
    for (let turn = 0; turn < Seeds.amount(2000, 2000, 500); turn++) {
      const history = randomHistory(next)
      const found = Linearizability.check(history, register)
      if (found._tag !== "NotLinearizable") continue
      const end = found.stuck.returned ?? 0
      const completed = history.filter(({ outcome, returned = end }) => outcome._tag === "Ok" && returned < end)
      assert.includeMembers([...found.prefix], completed)
      let state = register.initial
      for (const { action, outcome } of found.prefix) {
        const [after, result] = register.apply(state, action)
        if (outcome._tag === "Ok") assert.strictEqual(result, outcome.result)
        state = after
      }
    }
  })
})

const label = ({ action, outcome }: Operation<Action, Result>) =>
  action._tag === "Write" ? `write ${action.value}` : `read = ${outcome._tag === "Ok" ? outcome.result : "?"}`

describe("the checker", () => {
  const plain: Model<number, Action, Result> = { initial: register.initial, apply: register.apply }

  it("agrees with brute force on thousands of small histories, with and without hints", () => {
    const verdicts = { Linearizable: 0, NotLinearizable: 0 }
    const next = makeRng(1)
    const turns = Seeds.amount(8000, 8000, 2000)
    for (let turn = 0; turn < turns; turn++) {
      const history = randomHistory(next)
      const expected = isLinearizable(history, register) ? "Linearizable" : "NotLinearizable"
      for (const model of [register, plain]) {
        const found = Linearizability.check(history, model)._tag
        if (found !== expected) assert.fail(`got ${found}, expected ${expected}:\n${History.picture(history)}`)
      }
      verdicts[expected] += 1
    }
    // Both verdicts must be frequent, or the agreement means little.
    assert.isAbove(Math.min(verdicts.Linearizable, verdicts.NotLinearizable), turns / 4)
  })

  it("agrees with brute force on histories with many unknown operations", () => {
    const next = makeRng(2)
    for (let turn = 0; turn < Seeds.amount(4000, 4000, 1000); turn++) {
      const history = unknownHistory(next)
      const expected = isLinearizable(history, register) ? "Linearizable" : "NotLinearizable"
      const found = Linearizability.check(history, register)._tag
      if (found !== expected) assert.fail(`got ${found}, expected ${expected}:\n${History.picture(history)}`)
    }
  })

  it("accepts every history of a correct system, however concurrent", () => {
    const { first } = Seeds
    for (let seed = first; seed < first + Seeds.amount(1000, 3000); seed++) {
      const size = { operations: 4 + seed % 40, clients: 2 + seed % 7, keys: 1, unknown: (seed % 3) / 10 }
      const history = simulatedHistory({ ...size, seed })
      const found = Linearizability.check(history, Models.keyValue<number>(0))
      if (found._tag === "NotLinearizable") assert.fail(`seed ${seed}\n${found.picture}`)
    }
  })

  it("stops at its limit, and reports it", () => {
    const adds = Array.from(
      { length: 16 },
      (_, client) => op<number, number>(`c${client}`, client, 100, 2 ** client, unknown)
    )
    const history = [...adds, op("r", 101, 102, 0, ok(0.5))]
    assert.strictEqual(Linearizability.check(history, counter, { maxStates: 1000 })._tag, "Undecided")
  })

  it("checks a long history on one key without exhausting the stack", () => {
    const history = simulatedHistory({ operations: 12_000, clients: 10, keys: 1, unknown: 0.02, seed: 3 })
    assert.strictEqual(Linearizability.check(history, Models.keyValue<number>(0))._tag, "Linearizable")
  })

  it("checks a large history on many keys, and finds the single stale read in it", () => {
    const history = simulatedHistory({ operations: 100_000, clients: 50, keys: 500, unknown: 0.02, seed: 4 })
    assert.strictEqual(Linearizability.check(history, Models.keyValue<number>(0))._tag, "Linearizable")
    const end = history.length * 2
    const key = "k7"
    const wrote = op("c0", end + 1, end + 2, { _tag: "Write" as const, value: -1, key }, done)
    const stale = op("c1", end + 3, end + 4, { _tag: "Read" as const, key }, ok<Result>(-2))
    const found = Linearizability.check([...history, wrote, stale], Models.keyValue<number>(0))
    assert.strictEqual(found._tag === "NotLinearizable" && found.stuck, stale)
  })
})
