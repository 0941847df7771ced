/** The `Backend` for a remote client. A transaction's state lives in the client, so any member can continue it. */
import * as Turns from "effect-raft/shared/Turns"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Backend, Failure } from "../client/backend.ts"
import { Conflict } from "../database/openTransaction.ts"
import type { Command, Outcome, Reply, ResultSet, Step } from "../protocol/statement.ts"
import type { Failover } from "./failover.ts"
import type { RequestHead, ResponseHead } from "./messages.ts"
import type { TransactionRef } from "./transactionCache.ts"

/** The transaction is not in the member's cache. */
class NeedsAll extends Data.TaggedError("NeedsAll") {}

interface Done {
  readonly head: Extract<ResponseHead, { readonly _tag: "Done" }>
  readonly items: ReadonlyArray<ResultSet>
  readonly member: string
}

const outcomeOf = ({ head: { refusal: rejection }, items: [resultSet = { rows: [] }] }: Done): Outcome =>
  rejection === undefined ? resultSet : { rejection }

/** Narrows the error type: `Conflict` and `NeedsAll` occur only in transactions. */
const standalone = (response: Effect.Effect<Done, Conflict | NeedsAll | Failure>): Effect.Effect<Done, Failure> =>
  Effect.catch(
    response,
    (error) => error instanceof Conflict || error instanceof NeedsAll ? Effect.die(error) : Effect.fail(error)
  )

/** Sends requests to members. A transaction's earlier statements are resent only on a cache miss. */
const makeSender = (members: Failover) => {
  /** The member's cache token for each transaction. */
  const known = new WeakMap<Command, string>()

  const send = (requestHead: RequestHead, steps: ReadonlyArray<Step>, member?: string) =>
    Effect.flatMap(
      members.send(requestHead, steps, member),
      ({ head, items, member }): Effect.Effect<Done, Conflict | NeedsAll | Failure> => {
        if (head._tag === "Failed") return Effect.fail(head.error)
        if (head._tag === "Lost") return Effect.fail(new Conflict(head.question))
        return head._tag === "NeedsAll" ? Effect.fail(new NeedsAll()) : Effect.succeed({ head, items, member })
      }
    )

  /** `more` holds the statement to execute, if any. */
  const sendInTransaction = (
    transaction: Command,
    headOf: (ref: TransactionRef) => RequestHead,
    more: ReadonlyArray<Step> = []
  ): Effect.Effect<Done, Conflict | Failure> =>
    Effect.suspend(() => {
      const { base, ignoresForeignKeys, steps } = transaction
      const before = known.get(transaction)
      // If the response is lost, the state of the member's cache is unknown.
      known.delete(transaction)
      const all = send(headOf({ base, ignoresForeignKeys }), [...steps, ...more])
      if (before === undefined) return all
      const short = send(headOf({ known: before, base, ignoresForeignKeys }), more)
      return Effect.catch(short, (error) => error instanceof NeedsAll ? all : Effect.fail(error))
    }).pipe(Effect.catch((error) => error instanceof NeedsAll ? Effect.die(error) : Effect.fail(error)))

  return { send, sendInTransaction, known }
}

export const make = Effect.fnUntraced(function*(members: Failover) {
  const { send, sendInTransaction, known } = makeSender(members)
  const name = yield* Turns.drawTicket
  let lastViewId = 0
  const backend: Backend = {
    catchUp: (options) => Effect.asVoid(standalone(send({ _tag: "CatchUp", options }, []))),
    read: (request, options) => Effect.map(standalone(send({ _tag: "Read", options }, [request])), outcomeOf),
    execute: (transaction, request) =>
      Effect.map(sendInTransaction(transaction, (ref) => ({ _tag: "Next", ...ref }), [request]), (done) => {
        const { next } = done.head
        if (next !== undefined) {
          known.set(transaction, next.known)
          transaction.steps.push({ ...request, resultDigest: next.saw })
          transaction.base = next.base
          if (next.isOver) transaction.end = "rolled back"
        }
        return outcomeOf(done)
      }),
    check: (transaction, options) =>
      Effect.asVoid(sendInTransaction(transaction, (ref) => ({ _tag: "Check", ...ref, options }))),
    // Members evict cached transactions themselves.
    forget: () => Effect.void,
    commit: (command) => {
      const response = sendInTransaction(command, (ref) => ({ _tag: "Commit", ...ref }))
      const replied = Effect.map(
        response,
        ({ head: { refusal: rejection }, items }): Reply =>
          rejection === undefined ? { resultSets: items } : { rejection }
      )
      return Effect.catch(
        replied,
        (error) => error instanceof Conflict ? Effect.succeed<Reply>({ conflict: error.statement }) : Effect.fail(error)
      )
    },
    view: Effect.fnUntraced(function*(options) {
      const view = `${name}.${++lastViewId}`
      const { member } = yield* Effect.acquireRelease(
        standalone(send({ _tag: "Keep", view, options }, [])),
        ({ member }) => Effect.ignore(send({ _tag: "Release", view }, [], member))
      )
      return {
        read: (request) => Effect.map(standalone(send({ _tag: "ReadKept", view }, [request], member)), outcomeOf),
        chunk: (request, number) =>
          Effect.map(standalone(send({ _tag: "NextPiece", view, number }, [request], member)), (done) => ({
            outcome: outcomeOf(done),
            isLast: done.head.isLast ?? true
          }))
      }
    })
  }
  return backend
})
