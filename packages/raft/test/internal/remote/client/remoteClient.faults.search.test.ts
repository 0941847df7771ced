/** Tests that a remote client reports correct outcomes to its callers under any network fault. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, type Fiber } from "effect"
import { TestClock } from "effect/testing"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import * as Failover from "../../../../src/internal/remote/client/failover.ts"
import {
  type Outcome,
  readRequest,
  type RunCommands,
  write
} from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { makeCommands } from "../../../fixtures/ClientQueues.ts"

/** A model of the cluster's session table. */
class SessionTable {
  /** The payloads of the applied commands, in order. */
  readonly applied: Array<number> = []
  private readonly sessions = new Map<string, { readonly name: number; next: number; replies: Map<number, number> }>()
  private names = 0
  private readonly random: SeededRandom

  constructor(random: SeededRandom) {
    this.random = random
  }

  handle({ awaits, do: calls, first, key, session: name }: RunCommands): string {
    const known = this.sessions.get(key)
    if (name !== undefined && known?.name !== name) return write({ not: "session", seen: 1 })
    const session = known ?? { name: ++this.names, next: 1, replies: new Map<number, number>() }
    this.sessions.set(key, session)
    const outcomes = calls.map(([, , payload], offset): Outcome => {
      const number = first + offset
      if (awaits !== undefined && number > session.next) return { open: true }
      if (number >= session.next) {
        session.next = number + 1
        if (payload !== null) this.applied.push(Number(payload))
        session.replies.set(number, Number(payload))
      }
      // Each member keeps only the newest replies.
      const reply = this.random.between(0, 12) === 0 ? undefined : session.replies.get(number)
      return reply === undefined ? { lost: true } : { ok: reply }
    })
    return write({ outcomes, session: session.name, pipelines: true, origin: 7, seen: 1 })
  }

  /** Evicts all sessions, as if other clients had filled the table. */
  evictAll(): void {
    this.sessions.clear()
  }
}

/** Members that are reachable only intermittently. */
const endpointsOf = (table: SessionTable, random: SeededRandom): Failover.Endpoints => {
  const late: Array<RunCommands> = []
  const lost = (isCertain: boolean) => Failover.failureOf("n1", "Absent", "lost", isCertain)
  const deliver = (request: RunCommands): string | Failover.Failure => {
    switch (random.between(0, 9)) {
      case 0:
        return lost(true)
      case 1:
        return { ...lost(true), isTooLarge: request.do.length > 1 }
      case 2:
        return lost(false)
      case 3:
        // The request arrives after the client has timed out.
        late.push(request)
        return { ...lost(false), isTimeout: true }
      case 4:
        table.handle(request)
        return lost(false)
      case 5:
        return write({ not: "now", seen: 1 })
      case 6:
        for (const each of late.splice(0)) table.handle(each)
        return lost(true)
      case 7:
        if (random.between(0, 8) === 0) table.evictAll()
        return table.handle(request)
      default:
        return table.handle(request)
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
        return Effect.delay(Effect.sync(() => deliver(request)), random.between(1, 60))
      })
      // Connecting or renewing a token may take a while.
      return random.between(0, 5) === 0 ? Effect.delay(send, random.between(1, 200)) : send
    }
  }
}

type Caller = Fiber.Fiber<unknown, unknown>

const run = Effect.fnUntraced(function*(seed: number) {
  const random = new SeededRandom(seed)
  const table = new SessionTable(random)
  const failover = Failover.make(endpointsOf(table, random))
  const send = yield* makeCommands({ failover, requestTimeout: 300 })
  const callers: Array<Caller> = []
  for (let number = 0; number < 100; number++) {
    callers.push(yield* Effect.forkChild(send(["app/Counter", "Add", number]), { startImmediately: true }))
    if (random.happens()) yield* TestClock.adjust(random.between(1, 60))
  }
  yield* TestClock.adjust(2000)

  const { applied } = table
  assert.strictEqual(new Set(applied).size, applied.length, `seed ${seed}: a command was applied twice`)
  assert.deepStrictEqual(applied, [...applied].sort((one, other) => one - other), `seed ${seed}: the order is wrong`)
  const counts = { ok: 0, rejected: 0, unknown: 0 }
  for (const [number, caller] of callers.entries()) {
    const exit = caller.pollUnsafe() ?? assert.fail(`seed ${seed}: command ${number} has no outcome`)
    if (Exit.isSuccess(exit)) {
      counts.ok++
      assert.strictEqual(exit.value, number)
      assert.include(applied, number, `seed ${seed}: reported as successful, but not applied`)
    } else if (String(exit).includes("Unknown")) counts.unknown++
    else {
      counts.rejected++
      assert.notInclude(applied, number, `seed ${seed}: reported as rejected, but applied`)
    }
  }
  return counts
})

it.effect("a command is applied at most once, in order, and consistently with its reported outcome", () =>
  Effect.gen(function*() {
    const sums = { ok: 0, rejected: 0, unknown: 0 }
    for (const seed of Seeds.keeping([695_762], Seeds.several(40, 400, 40))) {
      const { ok, rejected, unknown } = yield* Effect.scoped(run(seed))
      sums.ok += ok
      sums.rejected += rejected
      sums.unknown += unknown
    }
    // The faults produced all three outcomes.
    assert.isAbove(Math.min(sums.ok, sums.rejected, sums.unknown), 50, JSON.stringify(sums))
  }))
