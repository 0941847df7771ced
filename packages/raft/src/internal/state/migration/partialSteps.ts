/**
 * Finds the steps that change only a part of a tree or a pair. A path reaches one level of a recursive type, and the
 * second element of a pair in an array. The other values may still fit the schema, such as euros among cents.
 *
 * `toLayer` cannot reject such a step, because it may be deployed.
 */
import { mayBeOmitted } from "../../schema/ast/schemaAst.ts"
import * as Path from "../snapshot/fieldPath.ts"
import * as Chain from "./chain.ts"
import { type Codec, describe, type Entry, type FieldStep, follow, pathOf, withoutVariants } from "./step.ts"
import * as StoredShape from "./storedShape.ts"

type Place = StoredShape.Place

interface Miss {
  readonly _tag: "Tree" | "Pair"
  /** For a tree, a path of values that stay unchanged. For a pair, the path of the pairs, whose first elements do. */
  readonly missed: string
  /** The field to `set` instead. Empty if the whole state needs a `convert`. */
  readonly around: string
}

export interface PartialStep extends Miss {
  /** The position in `migrations`, starting at 1. */
  readonly entry: number
  /** The step's call. */
  readonly step: string
}

/** A function that returns a new schema for each level makes a schema endless. */
const maxStructs = 2000

/** The structs of `place` that also occur in `other`. */
const alike = (place: Place, other: Place): Place => {
  const signatures = new Set(other.structs.map(StoredShape.signatureOf))
  return { ...place, structs: place.structs.filter((struct) => signatures.has(StoredShape.signatureOf(struct))) }
}

/** The places inside `start`, nearest first. It skips the fields that a step replaces. */
function* inside(start: Place, at: Path.Path, replaced: ReadonlySet<string>): Iterable<readonly [Path.Path, Place]> {
  const seen = new Set(start.structs)
  const queue: Array<readonly [Path.Path, Place]> = [[at, start]]
  for (const [outer, place] of queue) {
    for (const segment of StoredShape.segmentsAt(place, false)) {
      const path = [...outer, segment]
      const inner = StoredShape.next(place, segment)
      if (inner === undefined || replaced.has(withoutVariants(path))) continue
      yield [path, inner]
      const structs = inner.structs.filter((struct) => !seen.has(struct))
      for (const struct of structs) seen.add(struct)
      if (seen.size <= maxStructs) queue.push([path, { ...inner, structs }])
    }
  }
}

/**
 * Searches at each struct on the path for another occurrence of that struct, from which the rest of the path leads on.
 */
const findMiss = (
  { name }: FieldStep,
  { parent, root }: NonNullable<Chain.Link["target"]>,
  replaced: ReadonlySet<string>
): Miss | undefined => {
  const target = StoredShape.find(root, parent)
  if (target === undefined) return undefined
  for (let length = 0; length <= parent.length; length++) {
    const prefix = parent.slice(0, length)
    const rest = parent.slice(length)
    const place = StoredShape.find(root, prefix) ?? root
    const repeats = (other: Place) => {
      const end = StoredShape.find(alike(other, place), rest)
      return end !== undefined && alike(end, target).structs.length > 0
    }
    const around = Path.print(prefix.slice(0, prefix.findLastIndex(({ _tag }) => _tag === "Field") + 1))
    // In an array of arrays, a step takes a pair of structs for two rows.
    if (!target.hasGrid && repeats(StoredShape.keysAt(place))) {
      return { _tag: "Pair", missed: Path.print(prefix), around }
    }
    for (const [path, inner] of inside(place, prefix, replaced)) {
      if (repeats(inner)) return { _tag: "Tree", missed: Path.print([...path, ...rest, Path.field(name)]), around }
    }
  }
  return undefined
}

/** An optional field may be meant for the top level alone. */
const isMeantForAll = (step: FieldStep): boolean =>
  step._tag !== "set" || Chain.convertsInPlace(step) || !mayBeOmitted(step.schema.ast)

interface Service {
  readonly described: { readonly id: string; readonly state: Codec }
  readonly migrations?: ReadonlyArray<Entry> | undefined
}

/**
 * Checks the entries of `migrations` from the index `from`, which is the number of deployed entries. A `set` of the
 * recursive field among these entries counts as converting the lower levels.
 */
export const partialSteps = ({ described, migrations = [] }: Service, from: number): ReadonlyArray<PartialStep> => {
  const links = Chain.make(described.id, migrations, described.state).filter(({ version }) => version > from)
  const replaced = new Set(links.flatMap(({ remaining, step }) => {
    const path = step._tag === "set" ? follow(pathOf(step), remaining.slice(1)) : undefined
    return path === undefined ? [] : withoutVariants(path)
  }))
  return links.flatMap(({ step, target, version }) => {
    if (step._tag === "convert" || target === undefined || !isMeantForAll(step)) return []
    const miss = findMiss(step, target, replaced)
    return miss === undefined ? [] : { ...miss, entry: version, step: describe(step) }
  })
}
