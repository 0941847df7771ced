/** Rehearses with the installed bundles, on sources that need the application's compiler. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Project from "../../packages/cli/test/internal/rehearsal/Project.ts"
import * as Installation from "../install/Installation.ts"

const fee = (amount: number) => `
import { Cents } from "./Cents"
enum Fees { Standard = ${amount} }
export const fee: Cents = Fees.Standard`

it.live("the installed CLI passes a refactoring, and reports an undeclared edit", () =>
  Effect.gen(function*() {
    const { run, write } = Project.make(yield* Installation.application, ["effect-raft"])
    for (const [amount, code, verdict] of [[5, 0, "Found no problems"], [6, 1, "Found 1 problem"]] as const) {
      write({ "src/Cents.ts": "export type Cents = number", "src/fee.ts": fee(amount) })
      const { status, stderr, stdout } = run("rehearse v12 src/Shop.ts --directory data")
      assert.strictEqual(status, code, stdout + stderr)
      assert.include(stdout, verdict)
    }
  }), 900_000)
