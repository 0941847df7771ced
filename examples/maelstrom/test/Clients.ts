/**
 * Clients that read, write and compare-and-set a few registers through any node, and record the history.
 *
 * Like Maelstrom's clients, they observe a result, a definite error or an unknown outcome. Each value is written once,
 * so a read identifies its write. Keys and values are JSON of various shapes.
 */
import * as History from "@effect-raft/testing/History"
import * as Linearizability from "@effect-raft/testing/Linearizability"
import * as Models from "@effect-raft/testing/Models"
import type { Operation } from "@effect-raft/testing/Operation"
import { assert } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { type Definite, type Indefinite, type Maelstrom } from "./Maelstrom.ts"

/** Keys and values as JSON strings. A missing key reads as the empty string, which is not valid JSON. */
type Action = Models.KeyValueAction<string>
type Result = Models.RegisterResult<string>

const absent = ""

const keys: ReadonlyArray<string> = [`0`, `"0"`, `[0]`, `{"a":[0]}`, `null`]

export const describeOutcome = (outcome: Operation<Action, Result>["outcome"]) =>
  outcome._tag === "Ok" ? `Ok ${typeof outcome.result === "string" ? "read" : outcome.result}` : outcome._tag

/** A short label for an operation in the history diagram. */
const label = ({ action, outcome }: Operation<Action, Result>): string => {
  const reply = outcome._tag === "Ok" ? `${outcome.result}` : outcome._tag
  if (action._tag === "Read") return `read ${reply}`
  return action._tag === "Write" ? `write ${action.value} ${reply}` : `${action.from} to ${action.to} ${reply}`
}

const classify = History.classify<Result, Definite | Indefinite, Result>({
  result: (result) => result,
  didNotHappen: (error) => error._tag === "Definite"
})

export class Clients {
  readonly #maelstrom: Maelstrom
  readonly #history: History.Recorder<Action, Result>
  /** The last value that any client observed for each key. */
  readonly #seen = new Map<string, string>()
  #written = 0

  constructor(maelstrom: Maelstrom, history: History.Recorder<Action, Result>) {
    this.#maelstrom = maelstrom
    this.#history = history
  }

  /** Sends requests forever, with short delays. */
  run(name: string): Effect.Effect<never> {
    return Effect.forever(Effect.suspend(() => {
      const node = this.#maelstrom.random.pick(this.#maelstrom.ids)
      return Effect.andThen(
        this.act(name, node, this.#randomAction()),
        Effect.sleep(this.#maelstrom.random.between(1, 20))
      )
    }))
  }

  /** Performs one action through one node. */
  act(name: string, node: string, action: Action) {
    const attempt = this.#send(name, node, action).pipe(
      Effect.tap((result) => Effect.sync(() => this.#remember(action, result)))
    )
    return Effect.exit(this.#history.record(name, action, attempt, classify))
  }

  /** A value that was never written before. */
  value(): string {
    const number = ++this.#written
    return [`${number}`, `"v${number}"`, `[${number},{"n":null}]`, `{"n":${number}}`][number % 4] ?? ""
  }

  #randomAction(): Action {
    const { random } = this.#maelstrom
    const key = random.pick(keys)
    const kind = random.between(0, 10)
    if (kind < 4) return { _tag: "Read", key }
    if (kind < 6) return { _tag: "Write", key, value: this.value() }
    return { _tag: "CompareAndSet", key, from: this.#seen.get(key) ?? `"never"`, to: this.value() }
  }

  #send(name: string, node: string, action: Action): Effect.Effect<Result, Definite | Indefinite> {
    const key: unknown = JSON.parse(action.key)
    const send = (body: object) => this.#maelstrom.request(name, node, { ...body, key })
    switch (action._tag) {
      case "Read":
        return send({ type: "read" }).pipe(
          Effect.map((reply): Result => JSON.stringify(reply["value"])),
          Effect.catchIf(({ code }) => code === 20, () => Effect.succeed<Result>(absent))
        )
      case "Write":
        return Effect.as(send({ type: "write", value: JSON.parse(action.value) }), true)
      case "CompareAndSet":
        return send({ type: "cas", from: JSON.parse(action.from), to: JSON.parse(action.to) }).pipe(
          Effect.as(true),
          Effect.catchIf(({ code }) => code === 20 || code === 22, () => Effect.succeed(false))
        )
    }
  }

  #remember(action: Action, result: Result): void {
    if (typeof result === "string" && result !== absent) this.#seen.set(action.key, result)
    if (action._tag === "Write") this.#seen.set(action.key, action.value)
    if (action._tag === "CompareAndSet" && result === true) this.#seen.set(action.key, action.to)
  }
}

const names = ["c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8"]

/** Runs clients during `faults`, then asserts that every node serves requests and the history is linearizable. */
export const checkLinearizable = Effect.fnUntraced(
  function*(
    maelstrom: Maelstrom,
    seed: number,
    faults: Effect.Effect<void>,
    isEnough: (count: (outcome: string) => number) => boolean = () => true
  ) {
    const history = yield* History.make<Action, Result>()
    const clients = new Clients(maelstrom, history)
    yield* maelstrom.whileRunning(eventually("a node leads", () => maelstrom.leader.id !== ""))
    const counts = Effect.map(
      history.operations,
      (all) => (wanted: string) => all.filter(({ outcome }) => describeOutcome(outcome) === wanted).length
    )
    // A slow machine repeats the faults until it has served enough requests under them.
    const repeated = Effect.repeat(Effect.andThen(faults, Effect.map(counts, isEnough)), {
      until: (isDone) => isDone,
      times: 10
    })
    yield* Effect.raceFirst(repeated, Effect.all(names.map((name) => clients.run(name)), { concurrency: "unbounded" }))
    maelstrom.heal()

    for (const node of maelstrom.ids) {
      for (const key of keys) yield* retryUntilServed(clients, node, { _tag: "Write", key, value: clients.value() })
      for (const key of keys) yield* retryUntilServed(clients, node, { _tag: "Read", key })
    }

    const operations = yield* history.operations
    const verdict = Linearizability.check(operations, Models.keyValue<string>(absent), { label })
    const found = verdict._tag === "NotLinearizable" ? `key ${verdict.key}\n${verdict.picture}` : ""
    assert.strictEqual(verdict._tag, "Linearizable", `seed ${seed}, ${found}`)
    assert.deepStrictEqual(maelstrom.violations, [])
    assert.deepStrictEqual(maelstrom.ended, [], maelstrom.stderr.join(""))
    return Map.groupBy(operations, ({ outcome }) => describeOutcome(outcome))
  }
)

/** Retries until the action succeeds, which must be soon once the faults have ended. */
const retryUntilServed = (clients: Clients, node: string, action: Action) =>
  clients.act("c9", node, action).pipe(
    Effect.repeat({ schedule: Schedule.spaced("50 millis"), until: (exit) => exit._tag === "Success", times: 200 }),
    Effect.tap((exit) => Effect.sync(() => assert.strictEqual(exit._tag, "Success", `${node} does not serve requests`)))
  )
