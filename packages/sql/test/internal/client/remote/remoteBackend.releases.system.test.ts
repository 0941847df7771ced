/** The requests and log entries that end a remote transaction with a reservation. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { vi } from "vitest"
import { ReservationQueue } from "../../../../src/internal/member/transactions/reservationQueue.ts"
import { requestCodec, type RequestHead } from "../../../../src/internal/statements/protocol/messages.ts"
import { forward, proxy } from "../../../proxy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

/**
 * Runs one transaction with its own reservation, through a proxy that edits the heads of requests. Returns the
 * requests after its statement, and the reservation commands in the log.
 */
const run = Effect.fnUntraced(function*(statement: string, edit?: (head: RequestHead) => RequestHead) {
  const member = yield* startMember({ reservationLease: "10 minutes" }, { requestTimeout: 30_000 })
  yield* member`CREATE TABLE t (n)`
  const url = yield* serve(member)
  const tags: Array<string> = []
  const editing = yield* proxy((body, tag) => {
    const { head, items } = requestCodec.decode(body)
    if (tag !== "CatchUp" && tag !== "Next") tags.push(tag)
    // A transaction that has had three conflicts gets a reservation.
    const starving = "contention" in head && head.contention !== undefined
      ? { ...head, contention: { ...head.contention, conflicts: 3, takesTurns: false } }
      : head
    return forward(url, requestCodec.encode(edit?.(starving) ?? starving, items))
  })
  const applied = yield* Effect.acquireDisposable(Effect.sync(() => vi.spyOn(ReservationQueue.prototype, "apply")))
  // A closing client waits for its releases.
  yield* Effect.scoped(Effect.flatMap(
    clientOf({ urls: [editing], requestTimeout: 30_000 }),
    (sql) => sql.withTransaction(sql.unsafe(statement))
  ))
  // This write waits until the reservation has ended.
  yield* member`INSERT INTO t VALUES (0)`
  return { tags, actions: applied.mock.calls.map(([{ action }]) => action) }
}, Effect.scoped)

const insert = "INSERT INTO t VALUES (1)"

it.live("a commit needs no further request, and logs one release", () =>
  Effect.map(
    run(insert),
    (seen) => assert.deepStrictEqual(seen, { tags: ["CommitOnce"], actions: ["reserve", "release"] })
  ))

it.live("a member that ignores `unreserves`, as 0.13.0 does, gets a separate request", () =>
  Effect.map(
    run(insert, (head) => head._tag === "CommitOnce" ? { ...head, unreserves: undefined } : head),
    ({ tags }) => assert.deepStrictEqual(tags, ["CommitOnce", "Unreserve"])
  ))

it.live("a transaction that only reads sends its own release", () =>
  Effect.map(run("SELECT * FROM t"), ({ tags }) => assert.deepStrictEqual(tags, ["Check", "Unreserve"])))
