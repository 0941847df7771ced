/** Tests `ReleaseTest` with the queue of an outbox. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema, SchemaTransformation } from "effect"
import { Migration, Outbox, Replicated } from "effect-raft"
import { isComplete } from "../../../test/fixtures/completeRun.ts"

const Item = Schema.Struct({ to: Schema.String })
const commands = { Add: Replicated.command({ payload: { to: Schema.String } }) }

const checkIn = (rounds: number) => (...[before, after]: Parameters<typeof ReleaseTest.check>) =>
  Effect.provide(ReleaseTest.check(before, after, { rounds, requireSuccess: true }), Logger.layer([]))

const check = checkIn(isComplete ? 2 : 1)

const failureOf = (...releases: Parameters<typeof check>) =>
  Effect.catchDefect(Effect.as(checkIn(2)(...releases), "it has passed"), (defect) => Effect.succeed(String(defect)))

const release = (version = 1) => {
  const Mails = Outbox.schema(Item, { success: Schema.Boolean, version })
  const State = Schema.Struct({ mails: Mails, sent: Schema.Int })
  class Mail extends Replicated.Service<Mail>()("app/Mail", { state: State, commands, queries: {} }) {}
  return (options: Replicated.LayerOptions<typeof State.Type>) =>
    Mail.toLayer(
      { mails: Outbox.empty(Mails), sent: 0 },
      { Add: (state, item) => [{ ...state, mails: Outbox.add(state.mails, item) }, undefined] },
      options
    )
}

const counting = (step: number) => <S extends { sent: number }>(state: S, { _tag }: { readonly _tag: string }): S =>
  _tag === "Success" ? { ...state, sent: state.sent + step } : state

const deployed = release()({ onOutcome: { mails: counting(1) } })

it.effect("finds an undeclared edit of onOutcome, whose remedy passes", () =>
  Effect.gen(function*() {
    const onOutcome = { mails: counting(2) }
    const failure = yield* failureOf(deployed, release()({ onOutcome }))
    assert.include(failure, "Set `version: 2` on the `Outbox.schema` of mails")
    assert.include(failure, "`previousOutcome: { mails: handler }`")
    yield* check(deployed, release(2)({ onOutcome, previousOutcome: { mails: counting(1) } }))
    yield* check(deployed, release(3)({ onOutcome, previousOutcome: { mails: { version: 1, handler: counting(1) } } }))
    const wrong = release(2)({ onOutcome, previousOutcome: onOutcome })
    assert.include(yield* failureOf(deployed, wrong), "Make the `previousOutcome` entry of mails behave as")
  }))

it.effect("finds an edit that concerns only dead letters", () =>
  Effect.gen(function*() {
    const edited = release()({
      onOutcome: {
        mails: (state, outcome) =>
          outcome._tag === "Failure" && outcome.isDead ? { ...state, sent: 0 } : counting(1)(state, outcome)
      }
    })
    assert.include(yield* failureOf(deployed, edited), "previousOutcome")
  }))

it.effect("finds the mistakes of onOutcome", () =>
  Effect.gen(function*() {
    const inPlace = release()({ onOutcome: { mails: (state) => Object.assign(state, { sent: 1 }) } })
    assert.include(yield* failureOf(inPlace, inPlace), "changes its state in place")
    const random = release()({ onOutcome: { mails: (state) => ({ ...state, sent: Math.floor(Math.random() * 1e6) }) } })
    assert.include(yield* failureOf(random, random), "is not deterministic")
  }))

it.effect("passes a queue that is added to a stored service", () => {
  const Mails = Outbox.schema(Item)
  const fields = { sent: Schema.Int }
  class Old extends Replicated.Service<Old>()("app/Mail", { state: Schema.Struct(fields), commands, queries: {} }) {}
  class Mail extends Replicated.Service<Mail>()("app/Mail", {
    state: Schema.Struct({ ...fields, mails: Mails }),
    commands: { Add: Replicated.command({ payload: Item, version: 2 }) },
    queries: {}
  }) {}
  const Add = <S extends { sent: number }>(state: S) => [{ ...state, sent: state.sent + 1 }, undefined] as const
  const next = Mail.toLayer(
    { sent: 0, mails: Outbox.empty(Mails) },
    { Add: (state, item) => [{ ...state, mails: Outbox.add(state.mails, item) }, undefined] },
    { previous: { Add }, onOutcome: { mails: counting(1) } }
  )
  return check(Old.toLayer({ sent: 0 }, { Add }), next)
})

it.effect("passes a migration of an item's field", () => {
  const Mails = Outbox.schema(Schema.Struct({ address: Schema.String }), { success: Schema.Boolean })
  const state = Schema.Struct({ mails: Mails, sent: Schema.Int })
  class Mail extends Replicated.Service<Mail>()("app/Mail", { state, commands, queries: {} }) {}
  const next = Mail.toLayer(
    { mails: Outbox.empty(Mails), sent: 0 },
    { Add: (state, { to }) => [{ ...state, mails: Outbox.add(state.mails, { address: to }) }, undefined] },
    {
      onOutcome: { mails: counting(1) },
      migrations: [Migration.rename("mails.rows.item.to", "address")]
    }
  )
  return check(deployed, next)
})

it.effect("finds a changed success schema, and passes its conversion", () =>
  Effect.gen(function*() {
    const Receipt = Schema.Struct({ isSent: Schema.Boolean })
    const success = Schema.Boolean.pipe(Schema.decodeTo(
      Receipt,
      SchemaTransformation.transform({ decode: (isSent) => ({ isSent }), encode: ({ isSent }) => isSent })
    ))
    const next = (version: number) => {
      const Mails = Outbox.schema(Item, { success: Receipt, version })
      const state = Schema.Struct({ mails: Mails, sent: Schema.Int })
      class Mail extends Replicated.Service<Mail>()("app/Mail", { state, commands, queries: {} }) {}
      return Mail.toLayer(
        { mails: Outbox.empty(Mails), sent: 0 },
        { Add: (state, item) => [{ ...state, mails: Outbox.add(state.mails, item) }, undefined] },
        {
          onOutcome: { mails: counting(1) },
          previousOutcome: version === 1 ? {} : { mails: { success, handler: counting(1) } }
        }
      )
    }
    assert.include(yield* failureOf(deployed, next(1)), "`previousOutcome: { mails: { success, error, handler } }`")
    yield* check(deployed, next(2))
  }))
