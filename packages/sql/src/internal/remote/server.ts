/** Answers programs outside of the cluster, on a member. */
import { Busy } from "effect-raft/RaftError"
import * as Turns from "effect-raft/shared/Turns"
import * as Effect from "effect/Effect"
import * as RcMap from "effect/RcMap"
import type { Scope } from "effect/Scope"
import type { Backend, Failure, Transaction, View } from "../client/backend.ts"
import { Lost } from "../database/openTransaction.ts"
import type { Answer, Outcome, Refusal, Request, Step } from "../protocol/statement.ts"
import type { Question, Told } from "./messages.ts"
import { TransactionCache } from "./transactionCache.ts"

/** A program that reads at one moment must ask again within this time. So many may do that at once. */
const views = { idleTimeToLive: "1 minute", capacity: 100 } as const

type Conversing = Extract<Question, { readonly base: number }>

interface Reply {
  readonly head: Told
  readonly items: ReadonlyArray<Answer>
}

type Replying = Effect.Effect<Reply, Lost | Failure>

const done: Reply = { head: { _tag: "Done" }, items: [] }
const needsAll: Reply = { head: { _tag: "NeedsAll" }, items: [] }

const refused = (refusal: Refusal): Reply => ({ head: { _tag: "Done", refusal }, items: [] })

const replyOf = (outcome: Outcome): Reply =>
  "refusal" in outcome ? refused(outcome.refusal) : { head: { _tag: "Done" }, items: [outcome] }

const noView: Reply = refused({ errcode: 1, message: "the member has forgotten the moment: a minute was over" })

const noStatement: Reply = refused({ errcode: 1, message: "the statement is missing" })

const onRequest = (steps: ReadonlyArray<Step>, work: (request: Request) => Replying): Replying => {
  const request = steps.at(-1)
  return request === undefined ? Effect.succeed(noStatement) : work(request)
}

export interface Server {
  readonly answer: (question: Question, steps: ReadonlyArray<Step>) => Effect.Effect<Reply>
}

/** Goes on with the transactions of programs. */
const converser = (access: Backend, conversations: TransactionCache) => {
  const next = Effect.fnUntraced(function*(transaction: Transaction, request: Request) {
    const outcome = yield* access.next(transaction, request)
    const saw = transaction.steps.at(-1)?.saw ?? ""
    const isOver = transaction.end !== "open"
    const known = yield* conversations.put(transaction)
    const { head, items } = replyOf(outcome)
    return { head: { ...head, next: { known, saw, base: transaction.base, isOver } }, items }
  })
  const end = (question: Exclude<Conversing, { readonly _tag: "Next" }>, transaction: Transaction): Replying => {
    if (question._tag === "Check") return Effect.as(access.check(transaction, question.options), done)
    return Effect.map(access.commit(transaction), (reply): Reply => {
      if ("lost" in reply) return { head: { _tag: "Lost", question: reply.lost }, items: [] }
      return "refusal" in reply ? refused(reply.refusal) : { head: { _tag: "Done" }, items: reply.answers }
    })
  }
  /** The last step of `Next` is the new one. The others may be missing. */
  return (question: Conversing, steps: ReadonlyArray<Step>): Replying => {
    const transaction = conversations.take(question, question._tag === "Next" ? steps.slice(0, -1) : steps)
    if (transaction === undefined) return Effect.succeed(needsAll)
    if (question._tag !== "Next") return Effect.ensuring(end(question, transaction), access.forget(transaction))
    // It comes from another member, which may be ahead of this one.
    const isMoved = question.known === undefined && transaction.steps.length > 0
    const ready = isMoved ? access.catchUp({}) : Effect.void
    return Effect.onError(
      Effect.andThen(ready, onRequest(steps, (request) => next(transaction, request))),
      () => access.forget(transaction)
    )
  }
}

export const make = Effect.fnUntraced(function*(access: Backend) {
  const converse = converser(access, new TransactionCache(yield* Turns.drawTicket, access.forget))
  const look = access.view({ consistency: "stale" })
  const kept = yield* RcMap.make<string, View, Failure, Scope>({ lookup: () => look, ...views })

  const inView = (name: string, work: (view: View) => Replying): Replying =>
    Effect.flatMap(RcMap.has(kept, name), (isKept) => {
      if (!isKept) return Effect.succeed(noView)
      return Effect.scoped(Effect.flatMap(getView(name), work))
    })
  const getView = (name: string) =>
    Effect.catchTag(
      RcMap.get(kept, name),
      "ExceededCapacityError",
      () => Effect.fail(new Busy({ retryAfter: 1000, reason: `${views.capacity} programs read at one moment already` }))
    )

  const carryOut = (question: Question, steps: ReadonlyArray<Step>): Replying => {
    switch (question._tag) {
      case "CatchUp":
        return Effect.as(access.catchUp(question.options), done)
      case "Read":
        return onRequest(steps, (request) => Effect.map(access.read(request, question.options), replyOf))
      case "Keep":
        return Effect.andThen(access.catchUp(question.options), Effect.as(Effect.scoped(getView(question.view)), done))
      case "ReadKept":
        return inView(question.view, (view) => onRequest(steps, (request) => Effect.map(view.read(request), replyOf)))
      case "NextPiece":
        return inView(
          question.view,
          (view) =>
            onRequest(steps, (request) =>
              Effect.map(view.piece(request, question.number), ({ isLast, outcome }) => {
                const { head, items } = replyOf(outcome)
                return { head: { ...head, isLast }, items }
              }))
        )
      case "Release":
        return Effect.as(RcMap.invalidate(kept, question.view), done)
      default:
        return converse(question, steps)
    }
  }

  const answer: Server["answer"] = (question, steps) =>
    Effect.catch(carryOut(question, steps), (error) =>
      Effect.succeed<Reply>({
        head: error instanceof Lost ? { _tag: "Lost", question: error.question } : { _tag: "Failed", error },
        items: []
      }))
  return { answer }
})
