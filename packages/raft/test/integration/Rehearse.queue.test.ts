/** Rehearses edits of a service with the queue of an outbox. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Migration, Outbox } from "effect-raft"
import { call, edit, enable, found, rehearse, service } from "../fixtures/RehearsedLog.ts"

interface Release {
  readonly field?: string
  readonly step?: number
  readonly previous?: number
}

/** `field` is the name of the item's only field. */
const release = ({ field = "to", previous, step = 1 }: Release = {}) => {
  const Mails = Outbox.schema(Schema.Struct({ [field]: Schema.Int }), { version: previous === undefined ? 1 : 2 })
  const State = Schema.Struct({ mails: Mails, sent: Schema.Int })
  const counting = (by: number) => (state: typeof State.Type) => ({ ...state, sent: state.sent + by })
  return service(
    State,
    { mails: Outbox.empty(Mails), sent: 0 },
    {
      edit: (state, n) => ({ ...state, mails: Outbox.add(state.mails, { [field]: n }) }),
      onOutcome: { mails: counting(step) },
      previousOutcome: { mails: previous === undefined ? undefined : counting(previous) },
      migrations: field === "to" ? [] : [Migration.rename("mails.rows.item.to", field)]
    }
  )
}

const exchange = (...reports: Array<object>) =>
  call("mails.exchange1", {
    token: 1,
    from: { id: 0, round: 0 },
    limit: 10,
    reports,
    concurrency: 10,
    isLast: false,
    suspects: { crashes: 2, turn: 0 }
  })

const log = [enable(), edit(1), edit(2), exchange(), exchange({ _tag: "Success", id: 1, round: 1, value: null })]

it.effect("an undeclared edit of onOutcome is advised to use previousOutcome, which passes", () =>
  Effect.gen(function*() {
    const report = yield* rehearse(release(), release({ step: 2 }), log)
    assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
    assert.match(report.problems[0]?.advice ?? "", /`version: 2` on the `Outbox.schema` of mails.*previousOutcome/)
    assert.deepStrictEqual(found(yield* rehearse(release(), release({ step: 2, previous: 1 }), log)), [])
  }))

it.effect("a migration of an item's field passes", () =>
  Effect.map(rehearse(release(), release({ field: "address" }), log), (report) => {
    assert.deepStrictEqual(found(report), [])
  }))

it.effect("a log without runs leaves onOutcome unchecked, and no command of the library", () =>
  Effect.map(rehearse(release(), release(), [enable(), edit(1)]), ({ unchecked }) => {
    assert.include(JSON.stringify(unchecked), "app/Shop.onOutcome.mails")
    assert.notInclude(JSON.stringify(unchecked), "Shop.mails.")
  }))
