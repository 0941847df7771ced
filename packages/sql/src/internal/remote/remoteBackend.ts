/**
 * What a client needs, in a program that is no member. A transaction belongs to the program alone, so any member can go
 * on with it.
 */
import * as Turns from "effect-raft/shared/Turns"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Backend, Failure } from "../client/backend.ts"
import { Lost } from "../database/openTransaction.ts"
import type { Answer, Command, Outcome, Reply, Step } from "../protocol/statement.ts"
import type { Failover } from "./failover.ts"
import type { Question, Told } from "./messages.ts"
import type { Named } from "./transactionCache.ts"

/** The member does not know the transaction. */
class NeedsAll extends Data.TaggedError("NeedsAll") {}

interface Done {
  readonly head: Extract<Told, { readonly _tag: "Done" }>
  readonly items: ReadonlyArray<Answer>
  readonly member: string
}

const outcomeOf = ({ head: { refusal }, items: [answer = { rows: [] }] }: Done): Outcome =>
  refusal === undefined ? answer : { refusal }

/** Only a transaction is lost, or known to one member alone. */
const alone = (asked: Effect.Effect<Done, Lost | NeedsAll | Failure>): Effect.Effect<Done, Failure> =>
  Effect.catch(
    asked,
    (error) => error instanceof Lost || error instanceof NeedsAll ? Effect.die(error) : Effect.fail(error)
  )

/** Brings questions to members. What was said in a transaction is sent again only if the member does not know it. */
const makeSender = (members: Failover) => {
  /** How a member calls what was said in a transaction so far. */
  const known = new WeakMap<Command, string>()

  const ask = (question: Question, steps: ReadonlyArray<Step>, member?: string) =>
    Effect.flatMap(
      members.ask(question, steps, member),
      ({ head, items, member }): Effect.Effect<Done, Lost | NeedsAll | Failure> => {
        if (head._tag === "Failed") return Effect.fail(head.error)
        if (head._tag === "Lost") return Effect.fail(new Lost(head.question))
        return head._tag === "NeedsAll" ? Effect.fail(new NeedsAll()) : Effect.succeed({ head, items, member })
      }
    )

  /** `more` is the next statement of a transaction. */
  const converse = (
    transaction: Command,
    questionOf: (named: Named) => Question,
    more: ReadonlyArray<Step> = []
  ): Effect.Effect<Done, Lost | Failure> =>
    Effect.suspend(() => {
      const { base, ignoresForeignKeys, steps } = transaction
      const before = known.get(transaction)
      // Without an answer this program cannot tell what the member knows.
      known.delete(transaction)
      const all = ask(questionOf({ base, ignoresForeignKeys }), [...steps, ...more])
      if (before === undefined) return all
      const short = ask(questionOf({ known: before, base, ignoresForeignKeys }), more)
      return Effect.catch(short, (error) => error instanceof NeedsAll ? all : Effect.fail(error))
    }).pipe(Effect.catch((error) => error instanceof NeedsAll ? Effect.die(error) : Effect.fail(error)))

  return { ask, converse, known }
}

export const make = Effect.fnUntraced(function*(members: Failover) {
  const { ask, converse, known } = makeSender(members)
  const name = yield* Turns.drawTicket
  let newestView = 0
  const access: Backend = {
    catchUp: (options) => Effect.asVoid(alone(ask({ _tag: "CatchUp", options }, []))),
    read: (request, options) => Effect.map(alone(ask({ _tag: "Read", options }, [request])), outcomeOf),
    next: (transaction, request) =>
      Effect.map(converse(transaction, (named) => ({ _tag: "Next", ...named }), [request]), (done) => {
        const { next } = done.head
        if (next !== undefined) {
          known.set(transaction, next.known)
          transaction.steps.push({ ...request, saw: next.saw })
          transaction.base = next.base
          if (next.isOver) transaction.end = "rolled back"
        }
        return outcomeOf(done)
      }),
    check: (transaction, options) =>
      Effect.asVoid(converse(transaction, (named) => ({ _tag: "Check", ...named, options }))),
    // Members forget it by themselves.
    forget: () => Effect.void,
    commit: (command) => {
      const asked = converse(command, (named) => ({ _tag: "Commit", ...named }))
      const replied = Effect.map(
        asked,
        ({ head: { refusal }, items }): Reply => refusal === undefined ? { answers: items } : { refusal }
      )
      return Effect.catch(
        replied,
        (error) => error instanceof Lost ? Effect.succeed<Reply>({ lost: error.question }) : Effect.fail(error)
      )
    },
    view: Effect.fnUntraced(function*(options) {
      const view = `${name}.${++newestView}`
      const { member } = yield* Effect.acquireRelease(
        alone(ask({ _tag: "Keep", view, options }, [])),
        ({ member }) => Effect.ignore(ask({ _tag: "Release", view }, [], member))
      )
      return {
        read: (request) => Effect.map(alone(ask({ _tag: "ReadKept", view }, [request], member)), outcomeOf),
        piece: (request, number) =>
          Effect.map(alone(ask({ _tag: "NextPiece", view, number }, [request], member)), (done) => ({
            outcome: outcomeOf(done),
            isLast: done.head.isLast ?? true
          }))
      }
    })
  }
  return access
})
