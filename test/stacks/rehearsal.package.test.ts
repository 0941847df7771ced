/** Rehearses with the installed bundles, on sources that need the application's compiler. */
import { it } from "@effect/vitest"
import { Effect } from "effect"
import * as Installation from "../install/Installation.ts"
import { runRehearsal } from "../install/rehearsal.ts"

const withFee = (amount: number) => ({
  "src/Cents.ts": "export type Cents = number",
  "src/fee.ts": `
import { Cents } from "./Cents"
enum Fees { Standard = ${amount} }
export const fee: Cents = Fees.Standard`
})

it.live(
  "the installed CLI passes a refactoring, and reports an undeclared edit",
  () => Effect.map(Installation.shared, (project) => runRehearsal(project, withFee)),
  900_000
)
