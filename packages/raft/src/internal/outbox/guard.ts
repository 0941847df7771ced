/**
 * Gives a queue the time before the application's handler sees it, and checks the queue that the handler returns.
 *
 * Old logs replay it, so its results must never change.
 */
import * as Table from "../../Table.ts"
import type { FieldGuard } from "../service/definition/fieldGuards.ts"
import { moveTo } from "./clockSteps.ts"
import { cancelAll, type Stored } from "./queue.ts"

/** An older queue would repeat finished items, reuse IDs, and lose track of its worker. */
const checked = (field: string, given: Stored, returned: Stored | undefined): Stored => {
  if (returned?.token === given.token && returned.round === given.round && returned.lastId >= given.lastId) {
    return returned
  }
  if (returned?.lastId === 0 && Table.size(returned.rows) === 0) return cancelAll(given)
  throw new TypeError(
    `the handler has replaced the queue ${field} with an older or different one. Derive it from state.${field}, ` +
      "with Outbox.add, cancel, cancelGroup or retry"
  )
}

export const guard: FieldGuard<Stored> = { before: moveTo, after: checked }
