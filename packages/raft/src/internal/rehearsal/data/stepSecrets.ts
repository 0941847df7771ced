/** Hides the plain values that a step relates to a secret, because no schema marks them. */
import * as SchemaAST from "effect/SchemaAST"
import * as Placeholders from "../../reporting/placeholders.ts"
import { hasSecret } from "../../schema/codec/parsers/redactedJson.ts"
import type { SetStep, Step } from "../../state/migration/step.ts"
import type { Typed } from "../values/values.ts"
import type { Edit } from "./migrationDiff.ts"

const inputsOf = ({ row, state }: SetStep) => Object.entries({ ...state, ...row })

const readsSecret = (step: SetStep): boolean => inputsOf(step).some(([, { ast }]) => hasSecret(ast))

const hidden = (typed: Typed): Typed =>
  typed[1] === undefined || hasSecret(typed[0]) ? typed : [SchemaAST.string, Placeholders.secret]

/**
 * One step may hash the plain field `password` into a `Redacted` one, and the next may remove `password`. Another may
 * encode a `Redacted` token into a plain URL. An example then shows neither the password nor the URL.
 */
export const hideIn = (edit: Edit, steps: ReadonlyArray<Step>): Edit => {
  const isDerived = edit.steps.some((step) => step._tag === "set" && readsSecret(step) && !hasSecret(step.schema.ast))
  const isSource = steps.some((step) =>
    step._tag === "set" && (readsSecret(step) || hasSecret(step.schema.ast)) &&
    inputsOf(step).some(([name]) => `${edit.path}.`.includes(`.${name}.`))
  )
  return isDerived || isSource ? { ...edit, was: hidden(edit.was), is: hidden(edit.is) } : edit
}
