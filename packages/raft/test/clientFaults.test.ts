/** Tests that a client tells its callers the truth, whatever becomes of its requests on the way. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, type Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Failover from "../src/internal/remote/client/failover.ts"
import { type Outcome, readRequest, type RunCommands, write } from "../src/internal/remote/protocol/clientMessages.ts"
import { Chance } from "./Chance.ts"
import { makeCommands } from "./ClientQueues.ts"
import * as Seeds from "./Seeds.ts"

/** What the members of a cluster know of the sessions of clients. */
class Ledger {
  /** The numbers that have counted, in this order. */
  readonly counted: Array<number> = []
  private readonly sessions = new Map<string, { readonly name: number; next: number; replies: Map<number, number> }>()
  private names = 0
  private readonly chance: Chance

  constructor(chance: Chance) {
    this.chance = chance
  }

  answer({ do: calls, first, key, session: name }: RunCommands): string {
    const known = this.sessions.get(key)
    if (name !== undefined && known?.name !== name) return write({ not: "session", seen: 1 })
    const session = known ?? { name: ++this.names, next: 1, replies: new Map<number, number>() }
    this.sessions.set(key, session)
    const outcomes = calls.map(([, , payload], place): Outcome => {
      const number = first + place
      if (number >= session.next) {
        session.next = number + 1
        this.counted.push(Number(payload))
        session.replies.set(number, Number(payload))
      }
      // Each member keeps only the newest replies.
      const reply = this.chance.between(0, 12) === 0 ? undefined : session.replies.get(number)
      return reply === undefined ? { lost: true } : { ok: reply }
    })
    return write({ outcomes, session: session.name, origin: 7, seen: 1 })
  }

  /** Other clients have taken the places of all sessions. */
  forget(): void {
    this.sessions.clear()
  }
}

/** Members that can be reached only at times. */
const endpointsOf = (ledger: Ledger, chance: Chance): Failover.Endpoints => {
  const late: Array<RunCommands> = []
  const lost = (isCertain: boolean) => Failover.failureOf("n1", "Absent", "lost", isCertain)
  const happen = (request: RunCommands): string | Failover.Failure => {
    switch (chance.between(0, 9)) {
      case 0:
        return lost(true)
      case 1:
        return { ...lost(true), isTooLarge: request.do.length > 1 }
      case 2:
        return lost(false)
      case 3:
        // It arrives after the client has given it up.
        late.push(request)
        return { ...lost(false), isTimeout: true }
      case 4:
        ledger.answer(request)
        return lost(false)
      case 5:
        return write({ not: "now", seen: 1 })
      case 6:
        for (const each of late.splice(0)) ledger.answer(each)
        return lost(true)
      case 7:
        if (chance.between(0, 8) === 0) ledger.forget()
        return ledger.answer(request)
      default:
        return ledger.answer(request)
    }
  }
  return {
    members: () => ["n1", "n2"],
    request: (_, text, { maySend = () => true, onSend }) => {
      const request = readRequest(text)
      if (request === undefined || !("do" in request)) return assert.fail(text)
      const send = Effect.suspend(() => {
        if (!maySend()) return Effect.succeed(Failover.cancelled("n1"))
        onSend()
        return Effect.delay(Effect.sync(() => happen(request)), chance.between(1, 60))
      })
      // It may take a while to connect, or to renew a token.
      return chance.between(0, 5) === 0 ? Effect.delay(send, chance.between(1, 200)) : send
    }
  }
}

type Caller = Fiber.Fiber<unknown, unknown>

const run = Effect.fnUntraced(function*(seed: number) {
  const chance = new Chance(seed)
  const ledger = new Ledger(chance)
  const exchange = Failover.make(endpointsOf(ledger, chance))
  const ask = yield* makeCommands({ failover: exchange, requestTimeout: 300 })
  const callers: Array<Caller> = []
  for (let number = 0; number < 100; number++) {
    callers.push(yield* Effect.forkChild(ask(["app/Counter", "Add", number]), { startImmediately: true }))
    if (chance.happens()) yield* TestClock.adjust(chance.between(1, 60))
  }
  yield* TestClock.adjust(2000)

  const { counted } = ledger
  assert.strictEqual(new Set(counted).size, counted.length, `seed ${seed}: a command has counted twice`)
  assert.deepStrictEqual(counted, [...counted].sort((one, other) => one - other), `seed ${seed}: the order is wrong`)
  const told = { ok: 0, refused: 0, unknown: 0 }
  for (const [number, caller] of callers.entries()) {
    const exit = caller.pollUnsafe() ?? assert.fail(`seed ${seed}: ${number} has no answer`)
    if (Exit.isSuccess(exit)) {
      told.ok++
      assert.strictEqual(exit.value, number)
      assert.include(counted, number, `seed ${seed}: it was told a success, and did not count`)
    } else if (String(exit).includes("Unknown")) told.unknown++
    else {
      told.refused++
      assert.notInclude(counted, number, `seed ${seed}: it was told that it did not happen`)
    }
  }
  return told
})

it.effect("a command counts once, in order, and as its caller is told", () =>
  Effect.gen(function*() {
    const sums = { ok: 0, refused: 0, unknown: 0 }
    for (let seed = Seeds.first; seed < Seeds.first + Seeds.amount(40, 400); seed++) {
      const { ok, refused, unknown } = yield* Effect.scoped(run(seed))
      sums.ok += ok
      sums.refused += refused
      sums.unknown += unknown
    }
    // The faults have led to each of the three.
    assert.isAbove(Math.min(sums.ok, sums.refused, sums.unknown), 50, JSON.stringify(sums))
  }))
