/** Tests that settled commands release their resources, and the outcome of commands whose leader is lost. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber } from "effect"
import type { Admission } from "../../../src/internal/commands/admission.ts"
import { split } from "../../../src/internal/commands/entryFormat.ts"
import type { ForwardedCommand } from "../../../src/internal/commands/forwarding/forwardSender.ts"
import { Proposals } from "../../../src/internal/commands/proposals.ts"
import type { CommandRouting } from "../../../src/internal/driver/requests/leaderRouting.ts"
import { PackedCommands } from "../../../src/internal/machine/packedCommands.ts"
import { defaults } from "../../../src/RaftConfig.ts"
import { Busy, Fatal } from "../../../src/RaftError.ts"
import { node } from "../../fixtures/Nodes.ts"
import * as OddCommands from "../../fixtures/OddCommands.ts"
import { permissiveAdmission } from "../../fixtures/PermissiveAdmission.ts"

const config = { ...defaults, maxRequests: 4, maxRequestBytes: 40, requestTimeout: 1000 }

/** No leader is known. Commands wait for the next one. */
const leaderless: CommandRouting = { leader: undefined, isAwaited: true, route: "wait" }

const make = (
  limits: Partial<typeof config> = {},
  admission: Pick<Admission, "check" | "fallback" | "refusalOf" | "rejectionOf"> = permissiveAdmission()
) => {
  const sent: Array<ForwardedCommand> = []
  const proposals = new Proposals({ ...config, ...limits }, () => {}, admission)
  const propose = (command: Uint8Array | string) =>
    Effect.forkChild(proposals.propose(command), { startImmediately: true })
  /** Simulates the engine appending the pending commands from index `from`. Returns their log entries. */
  const add = (now: number, from: number, term = 1) => {
    proposals.startTimeouts(now)
    const rows = proposals.take()
    const count = rows?.ends.length ?? 0
    if (count > 0) proposals.accepted({ _tag: "Accepted", batch: 1, from, to: from + count - 1, term })
    return rows === undefined ? [] : split(rows)
  }
  /** Simulates the state machine applying commands of a term. */
  const apply = (term: number, ...indexes: ReadonlyArray<number>) =>
    proposals.applied(
      PackedCommands.of(indexes.map((index) => ({ position: { term, index }, payload: new Uint8Array(0) }))),
      indexes.map(() => "done"),
      { term, index: indexes.at(-1) ?? 0 }
    )
  const forward = (now: number) => {
    proposals.startTimeouts(now)
    proposals.forward({ push: (command) => void sent.push(command) })
  }
  return { add, apply, forward, proposals, propose, sent }
}

const tagOf = (fiber: Fiber.Fiber<unknown, unknown>): string => {
  const exit = fiber.pollUnsafe()
  if (exit === undefined) return "pending"
  return Exit.isSuccess(exit) ? "settled" : `${exit.cause}`.match(/NotLeader|Unknown|Busy/)?.[0] ?? `${exit.cause}`
}

const uniform = { isUniform: true, obstacle: () => undefined }

describe("commands", () => {
  it.effect("of the wrong type are defects of their callers, and leave the batch intact", () =>
    Effect.gen(function*() {
      for (const [value, problem] of [...OddCommands.rejected, ...OddCommands.wideViews]) {
        const { add, apply, proposals, propose } = make()
        yield* propose("a")
        const exit = (yield* propose(value)).pollUnsafe()
        yield* propose(new Uint8Array(0))
        assert.isTrue(exit !== undefined && Exit.hasDies(exit), problem)
        assert.strictEqual(exit?._tag === "Failure" && String(Cause.squash(exit.cause)), OddCommands.errorOf(problem))
        assert.deepStrictEqual(add(0, 1).map((entry) => [...entry.subarray(1)]), [[97], []])
        apply(1, 1, 2)
        assert.isTrue(proposals.callers.isIdle)
      }
    }))

  it.effect("are copied when the effect runs", () =>
    Effect.gen(function*() {
      const { forward, proposals, sent } = make()
      const buffer = Uint8Array.of(1)
      const command = proposals.propose(buffer)
      buffer[0] = 2
      yield* Effect.forkChild(command, { startImmediately: true })
      OddCommands.transfer(buffer)
      forward(0)
      assert.deepStrictEqual(sent.map(({ payload }) => payload), [Uint8Array.of(2)])
    }))

  it.effect("release their slots and bytes when they settle", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make()
      for (let index = 1; index <= 100; index += 2) {
        const callers = [yield* propose("x".repeat(15)), yield* propose("y".repeat(15))]
        add(0, index)
        apply(1, index, index + 1)
        assert.deepStrictEqual(callers.map(tagOf), ["settled", "settled"])
      }
      assert.isTrue(proposals.callers.isIdle)
      assert.strictEqual(proposals.callers.expiry, Number.POSITIVE_INFINITY)
    }))

  it.effect("did not happen if another entry is committed at their index", () =>
    Effect.gen(function*() {
      const { add, proposals, propose } = make()
      const caller = yield* propose("a")
      add(0, 2)
      proposals.expire(1000, node({ terms: [1, 2, 2], commit: 3 }))
      assert.strictEqual(tagOf(caller), "NotLeader")
    }))

  it.effect("of a lost leader go to the next leader in order, and are applied once", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make()
      const first = yield* propose("a".repeat(10))
      add(0, 5)
      const second = yield* propose("b".repeat(10))
      assert.isTrue(proposals.isUndecided(2))
      // The next leader has a different entry at that index.
      apply(2, 5)

      assert.deepStrictEqual(add(20, 7, 2).map((entry) => entry[1]), ["a".charCodeAt(0), "b".charCodeAt(0)])
      for (let attempt = 0; attempt < 2; attempt++) apply(2, 7, 8)

      assert.deepStrictEqual([first, second].map(tagOf), ["settled", "settled"])
      assert.strictEqual(proposals.callers.expiry, Number.POSITIVE_INFINITY)
      const callers = [yield* propose("c".repeat(20)), yield* propose("d".repeat(20)), yield* propose("e")]
      assert.deepStrictEqual(callers.map(tagOf), ["pending", "pending", "Busy"])
    }))

  it.effect("of a lost leader settle, whether they stay in the log or go to the next leader", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make()
      const callers = [yield* propose("a"), yield* propose("b")]
      add(0, 5)
      apply(1, 5)
      apply(2, 6)
      assert.deepStrictEqual(add(20, 7, 2), [Uint8Array.of(1, 98)], "the first command stays in the log")
      apply(2, 7)

      assert.deepStrictEqual(callers.map(tagOf), ["settled", "settled"])
      assert.deepStrictEqual([proposals.callers.count, proposals.callers.expiry], [0, Number.POSITIVE_INFINITY])
      const next = [yield* propose("c".repeat(20)), yield* propose("d".repeat(20)), yield* propose("e")]
      assert.deepStrictEqual(next.map(tagOf), ["pending", "pending", "Busy"], "the byte capacity is unchanged")
    }))

  it.effect("covered by a snapshot have no reply, but later commands of their batch do", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make()
      const callers = [yield* propose("a"), yield* propose("b")]
      add(0, 5)
      callers.push(yield* propose("c"), yield* propose("d"))
      add(0, 7)
      proposals.restored(7)
      apply(1, 8)
      assert.deepStrictEqual(callers.map(tagOf), ["Unknown", "Unknown", "Unknown", "settled"])
    }))

  it.effect("that time out are reported to take effect only if they are committed", () =>
    Effect.gen(function*() {
      const { add, forward, proposals, propose, sent } = make()
      const callers = [yield* propose("a"), yield* propose("b")]
      add(0, 5)
      callers.push(yield* propose("c"))
      forward(0)
      for (const command of sent) command.isSent = true
      proposals.expire(1000, node({ terms: [1, 1, 1, 1, 1, 1], commit: 5 }))
      const errors = yield* Effect.forEach(callers, (caller) => Effect.flip(Fiber.join(caller)))
      assert.deepStrictEqual(errors.map(({ message }) => message.includes("will take effect")), [true, false, false])
    }))

  it.effect("whose outcome is hidden by a snapshot report their log position", () =>
    Effect.gen(function*() {
      const { add, proposals, propose } = make()
      const caller = yield* propose("a")
      add(0, 5, 7)
      proposals.restored(5)
      const error = yield* Effect.flip(Fiber.join(caller))
      assert.deepStrictEqual(error._tag === "Unknown" ? error.position : undefined, { term: 7, index: 5 })
    }))

  it.effect("that are undecided across two leaders time out on schedule", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make()
      const early = yield* propose("a")
      add(0, 5)
      const late = yield* propose("b")
      proposals.startTimeouts(500)
      apply(2, 5)
      add(600, 7, 2)

      assert.strictEqual(proposals.callers.expiry, 1000)
      proposals.expire(1000, node())
      assert.deepStrictEqual([early, late].map(tagOf), ["Unknown", "pending"])
    }))

  it.effect("that are applied after their timeout release their slots only once", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make()
      const caller = yield* propose("a")
      add(0, 5)
      proposals.expire(1000, node())
      apply(1, 5)
      assert.deepStrictEqual([tagOf(caller), proposals.callers.count], ["Unknown", 0])
    }))

  it.effect("are never appended or forwarded after they failed with NotLeader", () =>
    Effect.gen(function*() {
      const { add, forward, proposals, propose, sent } = make()
      const held = yield* propose("a")
      proposals.startTimeouts(0)
      proposals.expire(1000, node())
      assert.deepStrictEqual(add(1000, 1), [])

      const forwarded = yield* propose("b")
      forward(1000)
      proposals.expire(2000, node())
      assert.deepStrictEqual(sent.map(({ receiver }) => receiver), [undefined])
      assert.deepStrictEqual([held, forwarded].map(tagOf), ["NotLeader", "NotLeader"])
    }))

  it.effect("are appended in batches that fit into one message", () =>
    Effect.gen(function*() {
      const { proposals, propose } = make({ maxEntriesPerMessage: 2, maxMessageBytes: 20 })
      const seen: Array<string> = []
      const counts = Effect.fnUntraced(function*(...commands: ReadonlyArray<string>) {
        yield* Effect.forEach(commands, propose)
        proposals.startTimeouts(0)
        const counts: Array<number> = []
        for (let rows = proposals.take(); rows !== undefined; rows = proposals.take()) {
          for (const entry of split(rows)) seen.push(String.fromCharCode(entry[1] ?? 0))
          counts.push(rows.ends.length)
        }
        return counts
      })
      assert.deepStrictEqual(yield* counts("a", "b", "c"), [2, 1])
      proposals.expire(1000, node())
      assert.deepStrictEqual(yield* counts("a".repeat(15), "b".repeat(10), "c".repeat(10)), [1, 2])
      assert.deepStrictEqual(seen, ["a", "b", "c", "a", "b", "c"], "all commands are present, in order")
    }))

  it.effect("pass the admission check once, however they are batched", () =>
    Effect.gen(function*() {
      let checks = 0
      const admission = {
        check: uniform,
        fallback: () => undefined,
        refusalOf: () => undefined,
        rejectionOf: () => (checks++, undefined)
      }
      const { add, propose } = make({ maxEntriesPerMessage: 2 }, admission)
      for (const command of ["a", "b", "c", "d"]) yield* propose(command)
      assert.deepStrictEqual([add(0, 1).length, add(0, 3).length, checks], [2, 2, 4])
    }))

  it.effect("of a lost leader are requeued in linear time", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make({ maxRequests: 10_000, maxRequestBytes: 1_000_000 })
      for (let index = 1; index <= 6000; index++) {
        yield* propose("a")
        add(0, index)
      }
      const before = process.cpuUsage()
      apply(2, 1)
      assert.strictEqual(proposals.callers.expiry, 1000)
      const { system, user } = process.cpuUsage(before)
      assert.isBelow((system + user) / 1000, 500)
      let count = 0
      for (let rows = proposals.take(); rows !== undefined; rows = proposals.take()) count += rows.ends.length
      assert.strictEqual(count, 6000)
    }))

  it.effect("may exceed all byte limits if no other command is pending", () =>
    Effect.gen(function*() {
      const { add, apply, proposals, propose } = make({ maxMessageBytes: 20 })
      const callers = [yield* propose("a".repeat(50)), yield* propose("b")]
      assert.deepStrictEqual(callers.map(tagOf), ["pending", "Busy"])
      add(0, 5)
      apply(1, 5)
      assert.deepStrictEqual(
        [callers.map(tagOf), proposals.callers.expiry],
        [["settled", "Busy"], Number.POSITIVE_INFINITY]
      )
    }))

  it.effect("are measured in bytes, including non-ASCII characters", () =>
    Effect.gen(function*() {
      const { proposals } = make({ maxMessageBytes: 20 })
      const propose = (command: string) =>
        Effect.forkChild(proposals.propose(command, true), { startImmediately: true })
      const callers = [yield* propose("é".repeat(9)), yield* propose("ab")]
      proposals.startTimeouts(0)
      callers.push(yield* propose("c".repeat(21)), yield* propose("c".repeat(20)))
      assert.deepStrictEqual(callers.map(tagOf), ["pending", "pending", "Busy", "pending"])
      const counts = [proposals.take(), proposals.take(), proposals.take()].map((rows) => rows?.ends.length)
      assert.deepStrictEqual(counts, [2, 1, undefined])
    }))

  it.effect("are rejected while too many commands are pending", () =>
    Effect.gen(function*() {
      const { propose } = make()
      const callers = yield* Effect.forEach(["a", "b", "c", "d", "e"], propose)
      assert.deepStrictEqual(callers.map(tagOf), ["pending", "pending", "pending", "pending", "Busy"])
    }))

  it.effect("that a deposed leader rejected go to the next leader", () =>
    Effect.gen(function*() {
      const { add, proposals, propose } = make()
      const caller = yield* propose("a")
      proposals.take()
      proposals.rejected({ _tag: "Refused", batch: 1, reason: "NotLeader" }, leaderless)
      assert.deepStrictEqual([tagOf(caller), add(10, 5)], ["pending", [Uint8Array.of(1, 97)]])
    }))

  it.effect("that a busy leader rejects fail with Busy", () =>
    Effect.gen(function*() {
      for (const route of ["engine", "wait"] as const) {
        const { proposals, propose } = make()
        const caller = yield* propose("a")
        proposals.take()
        const leading: CommandRouting = { leader: "n1", isAwaited: false, route }
        proposals.rejected({ _tag: "Refused", batch: 1, reason: "Busy" }, leading)
        assert.deepStrictEqual([tagOf(caller), proposals.callers.count], ["Busy", 0])
      }
    }))

  it.effect("of a lost leader fail if this node does not forward to the next leader", () =>
    Effect.gen(function*() {
      const next: CommandRouting = { leader: "n2", isAwaited: false, route: "engine" }
      const { add, apply, proposals, propose } = make()
      const caller = yield* propose("a")
      add(0, 5)
      apply(2, 5)
      assert.strictEqual(proposals.take()?.ends.length, 1)
      proposals.rejected({ _tag: "Refused", batch: 1, reason: "NotLeader" }, next)
      assert.deepStrictEqual([tagOf(caller), proposals.callers.count], ["NotLeader", 0])
    }))

  it.effect("may have happened once they were sent to a leader", () =>
    Effect.gen(function*() {
      const { forward, proposals, propose, sent } = make()
      const callers = [yield* propose("a"), yield* propose("b")]
      forward(0)
      for (const command of sent.slice(0, 1)) command.isSent = true
      proposals.expire(1000, node())
      assert.deepStrictEqual(callers.map(tagOf), ["Unknown", "NotLeader"])
    }))

  it.effect("fail when the node stops, including those not yet processed", () =>
    Effect.gen(function*() {
      const { add, proposals, propose } = make()
      const early = yield* propose("a")
      add(0, 5)
      const late = yield* propose("b")
      const stopped = new Fatal({ reason: "Stopped", cause: new Error("closed") })
      proposals.callers.stop(stopped)
      for (const caller of [early, late]) assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(stopped))
    }))
})

describe("commands that wait for a leader", () => {
  it.effect("are checked again if the membership has changed", () =>
    Effect.gen(function*() {
      let check = uniform
      const rejectionOf = (command: Uint8Array | string) =>
        check !== uniform && String(command) === String(Uint8Array.of(98)) ? new Busy({ retryAfter: 1 }) : undefined
      const { add, apply, proposals, propose } = make(
        {},
        {
          get check() {
            return check
          },
          fallback: () => undefined,
          refusalOf: () => undefined,
          rejectionOf
        }
      )
      const fibers = yield* Effect.forEach(["a", "b", "c"], propose)
      proposals.startTimeouts(0)

      check = { ...uniform, isUniform: false }
      assert.deepStrictEqual(add(0, 5), [Uint8Array.of(1, 97), Uint8Array.of(1, 99)])
      assert.deepStrictEqual(fibers.map(tagOf), ["pending", "Busy", "pending"])
      apply(1, 5, 6)
      assert.deepStrictEqual(fibers.map(tagOf), ["settled", "Busy", "settled"])
    }))

  it.effect("are not proposed if none of them passes the admission check any longer", () =>
    Effect.gen(function*() {
      let check = uniform
      const rejectionOf = () => check === uniform ? undefined : new Busy({ retryAfter: 1 })
      const { add, proposals, propose } = make(
        {},
        {
          get check() {
            return check
          },
          fallback: () => undefined,
          refusalOf: () => undefined,
          rejectionOf
        }
      )
      const fiber = yield* propose("a")
      proposals.startTimeouts(0)
      check = { ...uniform, isUniform: false }
      assert.deepStrictEqual(add(0, 5), [])
      assert.strictEqual(tagOf(fiber), "Busy")
      assert.isTrue(proposals.callers.isIdle)
    }))
})
