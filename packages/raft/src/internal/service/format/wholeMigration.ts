/** Runs a `Replicated.migrateFrom`, which converts a whole older state to the current one. */
import * as Equal from "effect/Equal"
import type * as Schema from "effect/Schema"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { lineOf, messageOf } from "../../reporting/defects.ts"
import { normalize } from "../../state/migration/normalizeInSteps.ts"
import { type Findings, losses, Rejection } from "../../state/normalize/stateRule.ts"
import * as ChunkPlan from "../../state/snapshot/chunkPlan.ts"
import type { JsonScanner, Reading } from "../../state/snapshot/jsonScanner.ts"
import * as NewFields from "../../state/snapshot/newFields.ts"
import { mismatchesOf } from "../../state/snapshot/schemaMismatch.ts"
import * as StreamingDecoder from "../../state/snapshot/streamingDecoder.ts"
import { Unsupported } from "../../state/snapshot/unsupported.ts"
import type { Codecs } from "./codecs.ts"

/** An older version of the state, and its migration to the current version. */
export interface Migration {
  readonly schema: Schema.Codec<unknown, unknown>
  readonly migrate: (state: unknown) => unknown
}

interface Service {
  readonly codecs: Pick<Codecs, "failedChecks" | "planFor" | "stateAst">
}

/** A migration only warns about these losses, because the migrations of released programs may have them. */
const tolerated = losses.filter((loss) => loss !== "unionField" && loss !== "encodedTag")

function* accept({ failedChecks, stateAst }: Service["codecs"], state: unknown, findings: Findings): Reading<unknown> {
  const kept = yield* normalize(stateAst, state, findings)
  if (findings.invalid !== undefined) failedChecks.count++
  return kept
}

function* migrate(
  codecs: Service["codecs"],
  earlier: Migration,
  version: number,
  state: unknown,
  source: JsonScanner
): Reading<unknown> {
  const what = `the migration for state version ${version} in \`migrations\``
  try {
    const migrated = earlier.migrate(state)
    try {
      return yield* accept(codecs, migrated, { invalid: undefined })
    } catch (error) {
      if (!Rejection.is(error)) throw error
      source.loss ??= `in the result of ${what}, ${error.message}`
    }
    return yield* accept(codecs, migrated, { invalid: undefined, tolerated })
  } catch (cause) {
    if (Rejection.is(cause)) {
      throw new Unsupported(`${what} returned an invalid state: ${cause.message}. Fix it in a new version`)
    }
    if (cause instanceof Unsupported || isExhaustion(cause)) throw cause
    throw new Unsupported(`${what} threw: ${messageOf(cause)}. Fix it in a new version`, { cause })
  }
}

/**
 * Reads and migrates an older version of the state. A snapshot may predate a field of that version, whose initial value
 * this node does not know. Today's initial value stands in for it, provided that the migration leaves the field as it
 * is.
 */
export function* readEarlier(
  { codecs }: Service,
  earlier: Migration,
  version: number,
  initial: unknown,
  source: JsonScanner
): Reading<unknown> {
  let missing: ReadonlyArray<string> = []
  const predates = () =>
    new Unsupported(
      `it lacks ${missing.join(", ")}, which the migration for state version ${version} needs. In the schema of that ` +
        "migration, give each of these fields its former initial value with `Schema.withDecodingDefaultKey`"
    )
  let state: unknown
  try {
    state = yield* StreamingDecoder.read(ChunkPlan.make(earlier.schema.ast, "checked"), source, (stored) => {
      missing = NewFields.missingIn(earlier.schema, stored)
      return NewFields.initialOf(codecs.planFor("unchecked"), initial, missing)
    })
  } catch (error) {
    if (missing.length > 0 && !isExhaustion(error)) throw predates()
    if (mismatchesOf(error).length === 0) throw error
    throw new Unsupported(
      `it does not match the schema of entry ${version} of \`migrations\` (${lineOf(error)}). ` +
        `That schema must describe state version ${version} as it was stored`
    )
  }
  const migrated = yield* migrate(codecs, earlier, version, state, source)
  const isKept = (name: string) => Equal.equals(Reflect.get(Object(state), name), Reflect.get(Object(migrated), name))
  if (!missing.every(isKept)) throw predates()
  return migrated
}
