/** `retry NAME --all` and `delete NAME --all`. */
import * as Effect from "effect/Effect"
import { confirm } from "../terminal/confirmation.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import { absent, fromEach } from "./eachSource.ts"
import { type Action, messageOf, type Selection, type Source, type Target } from "./source.ts"

export interface Options {
  readonly action: Action
  readonly name: string
  readonly json: boolean
  readonly asks: boolean
}

const wording = { retry: { done: "Retried", key: "retried" }, delete: { done: "Deleted", key: "deleted" } }

/** How many refusals are printed. */
const maxRefusals = 10

const sumOf = (all: ReadonlyArray<{ readonly count: number }>): number => all.reduce((sum, { count }) => sum + count, 0)

const failuresOf = (count: number, name: string): string =>
  `${count} failure${count === 1 ? "" : "s"} of ${escaped(name)}`

/** Asks first if it must. Prints what has changed, however the work ends. */
export const change = Effect.fnUntraced(function*(
  selections: ReadonlyArray<Selection>,
  { action, asks, json, name }: Options,
  warnings: ReadonlyArray<string>
) {
  const { done, key } = wording[action]
  const total = sumOf(selections)
  if (asks && total > 0) {
    const prompt = `This deletes ${failuresOf(total, name)}, and cannot be undone. Type their number to continue:`
    yield* confirm(prompt, String(total))
  }
  const tallies = selections.map((selection) => ({ selection, count: 0 }))
  const refusals: Array<string> = []
  const summary = Effect.sync(() => {
    const count = sumOf(tallies)
    return `${done} ${count < total ? `${count} of ` : ""}${failuresOf(total, name)}.`
  })
  const report = Effect.flatMap(
    summary,
    (text) =>
      Output.print(json, total === 0 ? `${escaped(name)} has no failures.` : text, {
        [key]: tallies.map(({ count, selection: { kind, table } }) => ({ kind, name, table, count })),
        ...warnings.length > 0 && { warnings }
      })
  )
  const work = Effect.forEach(
    tallies.filter(({ selection }) => selection.count > 0),
    (tally) =>
      tally.selection.apply(action, (count, refused = []) => {
        tally.count += count
        refusals.push(...refused)
      })
  )
  const rest = "The last batch may have been applied too. Run the command again for the rest"
  yield* Progress.during(work, summary).pipe(
    Effect.ensuring(report),
    Effect.onInterrupt(() => Output.complain(`Interrupted. ${rest}`)),
    Effect.mapError((error) => new Failure({ code: 1, sentence: `Stopped: ${escaped(messageOf(error))}\n${rest}` }))
  )
  if (refusals.length === 0) return
  const more = refusals.length > maxRefusals ? [`${refusals.length - maxRefusals} more were refused`] : []
  const sentence = [...refusals.slice(0, maxRefusals).map(escaped), ...more].join("\n")
  return yield* new Failure({ code: sumOf(tallies) === 0 ? 2 : 1, sentence })
})

/** `unknown` is the message for a name that no source has. */
export const run = Effect.fnUntraced(
  function*(target: Target, sources: ReadonlyArray<Source>, options: Options, unknown: string) {
    const { action, name } = options
    const { failure, values, warnings } = yield* fromEach(sources, (source) => source.select(target, name))
    const selections = values.flat()
    if (selections.length === 0) return yield* failure ?? absent(unknown, warnings)
    yield* change(selections, options, warnings)
    // Failures with the same name may remain in another source.
    if (failure !== undefined || action === "delete" && warnings.length > 0) return yield* new Failure({ code: 1 })
  }
)
