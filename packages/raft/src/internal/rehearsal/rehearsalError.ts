/** The failure of a rehearsal that cannot run. */
import * as Data from "effect/Data"
import { printable } from "./values/printer.ts"

/** The rehearsal could not run: its input is missing, damaged, or not from the deployed services. */
export class RehearsalError extends Data.TaggedError("RehearsalError")<{ readonly message: string }> {}

export const notDeployed = (reason: string): RehearsalError =>
  new RehearsalError({
    message: printable(`the data is not from the services given as the deployed version: ${reason}`)
  })
