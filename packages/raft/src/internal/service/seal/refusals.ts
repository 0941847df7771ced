/** The errors with which a trial refuses a command. `label` names the handler. */
import { useDates } from "../../../shared/DeployAdvice.ts"
import * as DateDeadlines from "./dateDeadlines.ts"
import { MistakeError, phrases } from "./mistakes.ts"

const notLogged = "so the command was not written to the log"

const passIt = "Compute such a value in the caller, and pass it in the command's payload"

const notDeterministic = (label: string, reason: string) =>
  new MistakeError("NotDeterministic", `${label} ${phrases.NotDeterministic}: ${reason}`)

export const differs = (label: string): MistakeError =>
  notDeterministic(
    label,
    `it gave two different results for the same state and payload, ${notLogged}. It may use a random value, a timer ` +
      `or a variable outside the state. ${passIt}`
  )

export const storesRandomValue = (label: string): MistakeError =>
  notDeterministic(label, `its new state depends on a random value, so the command has failed. ${passIt}`)

export const keepsDateClass = (label: string): MistakeError =>
  notDeterministic(
    label,
    `its result depends on the identity of the class Date, which is replaced while a handler runs, ${notLogged}. A ` +
      "library such as rfdc then copies a date as {}. Copy with structuredClone or a spread instead, and recognize a " +
      "date with instanceof"
  )

export const changesInPlace = (label: string, part: string): MistakeError =>
  new MistakeError(
    "ChangesInPlace",
    `${label} ${phrases.ChangesInPlace}: it has changed ${part}, ${notLogged}. A spread copies only one level, and a ` +
      "function such as lodash's merge or set changes its first argument. Change a copy"
  )

export const setsDate = (label: string, deadline: number): MistakeError =>
  new MistakeError("DateDeadline", `${label} sets a deadline on ${DateDeadlines.describe(deadline)}. ${useDates}`)
