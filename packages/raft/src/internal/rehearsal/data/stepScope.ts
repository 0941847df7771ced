/** Follows the paths of migration steps through a state, to tell which steps may have changed a value. */
import * as Arr from "effect/Array"
import { pathOf, type Step } from "../../state/migration/step.ts"
import type { Path } from "../../state/snapshot/fieldPath.ts"

/** A step, and the way from a value to the step's target. The path is empty at the target and inside it. */
interface Cursor {
  readonly step: Step
  readonly path: Path
}

/** What the steps do with one field of a stored struct. */
interface Fate {
  /** The field's last name. */
  readonly name: string
  readonly isRemoved: boolean
  /** Whether a step changes this field in particular, and not only the whole struct. */
  readonly isTargeted: boolean
  readonly scope: StepScope
}

const cached = <A>(cache: Map<string, A>, key: string, create: () => A): A => {
  const value = cache.get(key) ?? create()
  cache.set(key, value)
  return value
}

const entersField = ({ path: [head] }: Cursor, name: string): boolean =>
  head?._tag === "Values" || (head?._tag === "Field" && head.name === name)

const advance = ({ path, step }: Cursor): Cursor => ({ step, path: path.slice(1) })

/** The steps that reach a value, in their order. All rows of a table share one scope, so each answer is cached. */
export class StepScope {
  /** The steps to which a difference here is due. A rename changes no value. */
  readonly blamed: ReadonlyArray<Step>
  /** Whether a step replaces the whole value. */
  readonly isReplaced: boolean
  /** Whether a step targets a part of the value. */
  readonly isEntered: boolean
  readonly #cursors: ReadonlyArray<Cursor>
  readonly #hasVariants: boolean
  readonly #fates = new Map<string, Fate>()
  readonly #origins = new Map<string, StepScope>()
  readonly #variants = new Map<string, StepScope>()
  #values: StepScope | undefined

  static of(steps: ReadonlyArray<Step>): StepScope {
    return new StepScope(steps.map((step) => ({ step, path: step._tag === "convert" ? [] : pathOf(step) })))
  }

  private constructor(cursors: ReadonlyArray<Cursor>) {
    const replacing = cursors.filter(({ path }) => path.length === 0)
    this.isReplaced = replacing.length > 0
    this.isEntered = replacing.length < cursors.length
    this.blamed = (this.isReplaced ? replacing : cursors).map(({ step }) => step).filter(({ _tag }) =>
      _tag !== "rename"
    )
    this.#hasVariants = cursors.some(({ path }) => path[0]?._tag === "Variant")
    this.#cursors = cursors
  }

  /** Drops the steps for other variants. Once a step may have changed the tag, the migrated tag counts too. */
  variant(before: unknown, after?: unknown): StepScope {
    if (!this.#hasVariants) return this
    const structs = [before]
    const selected = this.#cursors.map(({ path, step }) => {
      const [variants, rest] = Arr.span(path, (segment) => segment._tag === "Variant")
      const fits = variants.every(({ field, value }) => structs.some((each) => String(Object(each)[field]) === value))
      if (fits && rest.length <= 1) structs[1] = after
      return fits ? [{ step, path: rest }] : []
    })
    return cached(this.#variants, selected.map(({ length }) => length).join(""), () => new StepScope(selected.flat()))
  }

  /** The scope of each value of a record. A path passes through other collections by itself. */
  get values(): StepScope {
    return this.#values ??= new StepScope(
      this.#cursors.filter(({ path: [head] }) => head === undefined || head._tag === "Values").map(advance)
    )
  }

  fateOf(stored: string): Fate {
    return cached(this.#fates, stored, () => {
      const inner: Array<Cursor> = []
      let name = stored
      let isTargeted = false
      for (const cursor of this.#cursors) {
        if (cursor.path.length > 0 && !entersField(cursor, name)) continue
        const { path, step } = cursor
        if (path.length === 1 && step._tag === "remove") {
          return { name, isRemoved: true, isTargeted: true, scope: new StepScope([advance(cursor)]) }
        }
        if (path.length === 1 && step._tag === "rename") name = step.to
        else {
          inner.push(advance(cursor))
          isTargeted ||= path.length > 0
        }
      }
      return { name, isRemoved: false, isTargeted, scope: new StepScope(inner) }
    })
  }

  /** The steps that may have created a field which the stored struct lacks. */
  originOf(created: string): StepScope {
    return cached(this.#origins, created, () => {
      const setters: Array<Cursor> = []
      let name = created
      for (const cursor of this.#cursors.toReversed()) {
        const { path, step } = cursor
        const isTarget = path.length === 1 && entersField(cursor, name)
        if (path.length === 0 || (isTarget && step._tag === "set")) setters.unshift(advance(cursor))
        else if (isTarget) break
        else if (path.length === 1 && step._tag === "rename" && step.to === name) name = step.name
      }
      return new StepScope(setters)
    })
  }
}
