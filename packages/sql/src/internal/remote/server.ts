/** Handles the requests of remote clients on a member. */
import { Busy } from "effect-raft/RaftError"
import * as Turns from "effect-raft/shared/Turns"
import * as Effect from "effect/Effect"
import * as RcMap from "effect/RcMap"
import type { Scope } from "effect/Scope"
import type { Backend, Failure, Transaction, View } from "../client/backend.ts"
import { Conflict } from "../database/openTransaction.ts"
import type { Outcome, Rejection, Request, ResultSet, Step } from "../protocol/statement.ts"
import type { RequestHead, ResponseHead } from "./messages.ts"
import { TransactionCache } from "./transactionCache.ts"

/** The idle timeout of a view, and the maximum number of open views. */
const views = { idleTimeToLive: "1 minute", capacity: 100 } as const

type TransactionRequest = Extract<RequestHead, { readonly base: number }>

interface Reply {
  readonly head: ResponseHead
  readonly items: ReadonlyArray<ResultSet>
}

type Replying = Effect.Effect<Reply, Conflict | Failure>

const done: Reply = { head: { _tag: "Done" }, items: [] }
const needsAll: Reply = { head: { _tag: "NeedsAll" }, items: [] }

const rejected = (rejection: Rejection): Reply => ({ head: { _tag: "Done", refusal: rejection }, items: [] })

const replyOf = (outcome: Outcome): Reply =>
  "rejection" in outcome ? rejected(outcome.rejection) : { head: { _tag: "Done" }, items: [outcome] }

const noView: Reply = rejected({ errcode: 1, message: "the read view expired after one idle minute" })

const noStatement: Reply = rejected({ errcode: 1, message: "the statement is missing" })

const onRequest = (steps: ReadonlyArray<Step>, work: (request: Request) => Replying): Replying => {
  const request = steps.at(-1)
  return request === undefined ? Effect.succeed(noStatement) : work(request)
}

export interface Server {
  readonly handle: (head: RequestHead, steps: ReadonlyArray<Step>) => Effect.Effect<Reply>
}

/** Handles the requests that belong to a transaction. */
const transactionHandler = (backend: Backend, cache: TransactionCache) => {
  const execute = Effect.fnUntraced(function*(transaction: Transaction, request: Request) {
    const outcome = yield* backend.execute(transaction, request)
    const saw = transaction.steps.at(-1)?.resultDigest ?? ""
    const isOver = transaction.end !== "open"
    const known = yield* cache.put(transaction)
    const reply = replyOf(outcome)
    return { ...reply, head: { ...reply.head, next: { known, saw, base: transaction.base, isOver } } }
  })
  const end = (head: Exclude<TransactionRequest, { readonly _tag: "Next" }>, transaction: Transaction): Replying => {
    if (head._tag === "Check") return Effect.as(backend.check(transaction, head.options), done)
    return Effect.map(backend.commit(transaction), (reply): Reply => {
      if ("conflict" in reply) return { head: { _tag: "Lost", question: reply.conflict }, items: [] }
      return "rejection" in reply ? rejected(reply.rejection) : { head: { _tag: "Done" }, items: reply.resultSets }
    })
  }
  /** In a `Next` request, the last step is the new statement. Earlier steps are omitted if they are cached. */
  return (head: TransactionRequest, steps: ReadonlyArray<Step>): Replying => {
    const transaction = cache.take(head, head._tag === "Next" ? steps.slice(0, -1) : steps)
    if (transaction === undefined) return Effect.succeed(needsAll)
    if (head._tag !== "Next") return Effect.ensuring(end(head, transaction), backend.forget(transaction))
    // The transaction failed over from another member, which may be ahead of this one.
    const hasFailedOver = head.known === undefined && transaction.steps.length > 0
    const ready = hasFailedOver ? backend.catchUp({}) : Effect.void
    return Effect.onError(
      Effect.andThen(ready, onRequest(steps, (request) => execute(transaction, request))),
      () => backend.forget(transaction)
    )
  }
}

export const make = Effect.fnUntraced(function*(backend: Backend) {
  const handleTransaction = transactionHandler(backend, new TransactionCache(yield* Turns.drawTicket, backend.forget))
  const openView = backend.view({ consistency: "stale" })
  const openViews = yield* RcMap.make<string, View, Failure, Scope>({ lookup: () => openView, ...views })

  const inView = (name: string, work: (view: View) => Replying): Replying =>
    Effect.flatMap(RcMap.has(openViews, name), (isOpen) => {
      if (!isOpen) return Effect.succeed(noView)
      return Effect.scoped(Effect.flatMap(getView(name), work))
    })
  const getView = (name: string) =>
    Effect.catchTag(
      RcMap.get(openViews, name),
      "ExceededCapacityError",
      () => Effect.fail(new Busy({ retryAfter: 1000, reason: `${views.capacity} read views are already open` }))
    )

  const dispatch = (head: RequestHead, steps: ReadonlyArray<Step>): Replying => {
    switch (head._tag) {
      case "CatchUp":
        return Effect.as(backend.catchUp(head.options), done)
      case "Read":
        return onRequest(steps, (request) => Effect.map(backend.read(request, head.options), replyOf))
      case "Keep":
        return Effect.andThen(backend.catchUp(head.options), Effect.as(Effect.scoped(getView(head.view)), done))
      case "ReadKept":
        return inView(head.view, (view) => onRequest(steps, (request) => Effect.map(view.read(request), replyOf)))
      case "NextPiece":
        return inView(
          head.view,
          (view) =>
            onRequest(steps, (request) =>
              Effect.map(view.chunk(request, head.number), ({ isLast, outcome }) => {
                const reply = replyOf(outcome)
                return { ...reply, head: { ...reply.head, isLast } }
              }))
        )
      case "Release":
        return Effect.as(RcMap.invalidate(openViews, head.view), done)
      default:
        return handleTransaction(head, steps)
    }
  }

  const handle: Server["handle"] = (head, steps) =>
    Effect.catch(dispatch(head, steps), (error) =>
      Effect.succeed<Reply>({
        head: error instanceof Conflict ? { _tag: "Lost", question: error.statement } : { _tag: "Failed", error },
        items: []
      }))
  return { handle }
})
