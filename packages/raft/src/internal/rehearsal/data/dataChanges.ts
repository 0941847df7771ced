/** Counts what the new migrations of a service do to its data. It reads decoded states, whose schemas mark secrets. */
import * as Arr from "effect/Array"
import { memoize } from "effect/Function"
import { canGrow } from "../../schema/ast/shape.ts"
import type { HostedService } from "../../service/definition/hostedService.ts"
import { describe, type Step, stepsOf } from "../../state/migration/step.ts"
import { versionOf } from "../stateFormats.ts"
import type { Printer } from "../values/printer.ts"
import type * as Values from "../values/values.ts"
import { type Edit, forEachEdit } from "./migrationDiff.ts"
import { fieldIn, fieldsOf, rowsOf, unwrap } from "./stateParts.ts"
import { StepScope } from "./stepScope.ts"
import * as StepSecrets from "./stepSecrets.ts"

/** The rows of all collections at one path, before and after the new migrations. */
export interface RowCount {
  readonly service: string
  readonly path: string
  readonly before: number
  readonly after: number
}

/** The values or rows that a new step sets, changes or discards. Steps that write the same value share a count. */
export interface StepCount {
  readonly service: string
  readonly step: string
  /** The values that were absent before. */
  readonly set: number
  /** The values that were overwritten, and the rows that have another key. */
  readonly changed: number
  readonly discarded: number
  /** A discarded value if there is one, or else a changed one. Empty if all counts are zero. */
  readonly example: string
}

/** A release of a service, with the deployed release's state, or with the result of migrating that state. */
export interface Version {
  readonly service: HostedService
  readonly state: unknown
}

export const hasNewSteps = (deployed: HostedService, next: HostedService): boolean =>
  versionOf(next) > versionOf(deployed)

const typedOf = ({ service, state }: Version): Values.Typed => [service.described.state.ast, state]

/** The new steps with their calls. A `migrateFrom` returns the current state, so the entries after it do not run. */
const newStepsOf = (deployed: HostedService, next: HostedService): ReadonlyMap<Step, string> => {
  const calls = new Map<Step, string>()
  for (const entry of next.migrations?.slice(versionOf(deployed) - 1) ?? []) {
    const steps = stepsOf(entry)
    if (steps === undefined) {
      const whole: Step = { _tag: "convert", from: entry.schema, to: next.described.state, compute: (state) => state }
      return calls.set(whole, "Replicated.migrateFrom(…)")
    }
    // The copy tells two uses of one step apart.
    for (const step of steps) calls.set({ ...step }, describe(step))
  }
  return calls
}

const hasRows = memoize(canGrow)

/** Adds up the rows at each path. A stored collection counts under the name that the steps give it. */
const countRows = (typed: Values.Typed, path: string, scope: StepScope, counts: Map<string, number>): void => {
  if (!hasRows(typed[0])) return
  const [ast, value] = unwrap(typed)
  const fields = value === undefined ? undefined : fieldsOf(ast)
  for (const [name, type] of fields ?? []) {
    if (!hasRows(type)) continue
    const fate = scope.variant(value).fateOf(name)
    countRows([type, fieldIn(value, name)], `${path}.${fate.name}`, fate.scope, counts)
  }
  const rows = rowsOf([ast, value])
  if (rows === undefined) return
  counts.set(path, (counts.get(path) ?? 0) + rows.entries.length)
  if (!hasRows(rows.row)) return
  const inner = rows.kind === "Record" ? scope.values : scope
  for (const [, row] of rows.entries) {
    const each = unwrap([rows.row, row])
    countRows(each, fieldsOf(each[0]) === undefined ? `${path}.*` : path, inner, counts)
  }
}

/** The rows of each table, map, record, set and array. Empty for a deploy without new steps. */
export const rowCounts = (service: string, stored: Version, migrated: Version): ReadonlyArray<RowCount> => {
  if (!hasNewSteps(stored.service, migrated.service)) return []
  const before = new Map<string, number>()
  const after = new Map<string, number>()
  countRows(typedOf(stored), "state", StepScope.of([...newStepsOf(stored.service, migrated.service).keys()]), before)
  countRows(typedOf(migrated), "state", StepScope.of([]), after)
  return Arr.dedupe([...before.keys(), ...after.keys()])
    .map((path) => ({ service, path, before: before.get(path) ?? 0, after: after.get(path) ?? 0 }))
}

/** What one step does to the data, or several steps that write the same values. */
export interface Effects extends Record<Edit["kind"], number> {
  readonly step: string
  /** Whether the step runs a function of the application. */
  readonly computes: boolean
  /** The first of the gravest edits. */
  example: Edit | undefined
}

const gravity = { set: 0, changed: 1, discarded: 2 }

/**
 * The effects of the new steps, in the order of the steps. The cost is that of reading the values which the steps
 * target, and nothing is printed. Empty for a deploy without new steps.
 */
export const effectsOf = (stored: Version, migrated: Version): ReadonlyArray<Effects> => {
  const calls = newStepsOf(stored.service, migrated.service)
  const all = [...calls.keys()]
  const groups = new Map<string, readonly [steps: ReadonlyArray<Step>, Effects]>()
  const groupOf = memoize((steps: ReadonlyArray<Step>): Effects => {
    const key = steps.map((step) => all.indexOf(step)).join()
    const step = steps.map((each) => calls.get(each)).join(", ")
    const computes = steps.some(({ _tag }) => _tag === "set" || _tag === "convert")
    const effects = groups.get(key)?.[1] ?? { step, computes, set: 0, changed: 0, discarded: 0, example: undefined }
    groups.set(key, [steps, effects])
    return effects
  })
  forEachEdit(typedOf(stored), typedOf(migrated), StepScope.of(all), (edit) => {
    const effects = groupOf(edit.steps)
    effects[edit.kind]++
    const isGraver = effects.example === undefined || gravity[edit.kind] > gravity[effects.example.kind]
    if (isGraver) effects.example = StepSecrets.hideIn(edit, all)
  })
  const found = [...groups.values()]
  return all.flatMap((step) =>
    found.some(([steps]) => steps.includes(step))
      ? found.flatMap(([[first], effects]) => first === step ? [effects] : [])
      : [groupOf([step])]
  )
}

/** The new steps that discard stored values or rows, with the greatest loss first. */
export const discardsIn = (
  effects: ReadonlyArray<Pick<Effects, "discarded" | "step">>
): ReadonlyArray<{ readonly step: string; readonly count: number }> =>
  effects.flatMap(({ discarded: count, step }) => count > 0 ? [{ step, count }] : [])
    .toSorted((one, other) => other.count - one.count)

type Describer = Pick<Printer, "describe">

const print = (edit: Edit, printer: Describer): string =>
  printer.describe(edit.isOfKey ? { ...edit, path: `a key of ${edit.path}` } : edit)

export const stepCounts = (
  service: string,
  effects: ReadonlyArray<Effects>,
  printer: Describer
): ReadonlyArray<StepCount> =>
  effects.map(({ changed, discarded, example, set, step }) => ({
    service,
    step,
    set,
    changed,
    discarded,
    example: example === undefined ? "" : print(example, printer)
  }))

/** The step that has built a table with colliding keys, if the effects leave no doubt. */
export const collidingStepIn = (effects: ReadonlyArray<Effects>): string | undefined => {
  const computing = effects.filter(({ computes }) => computes)
  const suspects = computing.length === 1 ? computing : computing.filter(({ discarded }) => discarded > 0)
  return suspects.length === 1 ? suspects[0]?.step : undefined
}
