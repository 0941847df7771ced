/** Finds what the seal would make of the state after the last entry. It needs no logged command. */
import * as Result from "effect/Result"
import type { LoggedTime } from "../../clocks/calendar.ts"
import { withoutPauses } from "../../primitives/withoutPauses.ts"
import * as DateDeadlines from "../../service/seal/dateDeadlines.ts"
import * as InvalidRows from "../../state/snapshot/invalidRows.ts"
import type { Findings } from "./fact.ts"
import type { Handler } from "./sealedRuns.ts"
import type { SealedService } from "./sealedService.ts"

/** A later deadline stands for never. */
const horizon = 10 * 365 * 86_400_000

/** `now` is in the service's own time. */
export const handlerOf = (
  id: string,
  onDue: (state: unknown, now: number) => unknown,
  now: number
): Handler => ({ name: `${id}.onDue`, run: (state) => [onDue(state, now), undefined] })

const invalidRowsIn = (sealed: SealedService): Findings => {
  const { id, service, state } = sealed.slot
  return withoutPauses(InvalidRows.find(service.described.state.ast, state)).map(({ path, reason, rows }) => ({
    _tag: "StoredRows",
    service: id,
    path: ["state", ...path].join("."),
    count: rows?.count ?? 1,
    example: () => sealed.printerFor([]).quote(rows ? `at the key ${rows.key}: ${reason}` : reason)
  }))
}

const atNextDeadline = (sealed: SealedService, log: LoggedTime, now: number): Findings => {
  const { copy, runs, slot: { id, service: { onDue, time } } } = sealed
  const state = onDue && copy.update()?.frozen
  if (onDue === undefined || state === undefined) return []
  const due = runs.due(state)
  if (Result.isFailure(due)) {
    const handler = { name: `${id}.due`, run: () => undefined }
    return sealed.judge({ handler, state, outcome: Result.fail(due.failure) }, copy.isExact)
  }
  const deadline = Number(due.success)
  if (time !== "date" && DateDeadlines.isDate(deadline, log)) {
    return [{ _tag: "StoredDate", service: id, example: () => `\`due\` returns ${DateDeadlines.describe(deadline)}` }]
  }
  if (!(deadline < now + horizon)) return []
  const handler = handlerOf(id, onDue, Math.max(deadline, now))
  return sealed.judge({ handler, state, outcome: runs.run(handler, state) }, copy.isExact)
}

/** `now` is in the service's own time. */
export const check = (sealed: SealedService, log: LoggedTime, now: number): Findings => {
  const { pair } = sealed.copy
  return [...pair ? sealed.findDroppedWrite(pair) : [], ...invalidRowsIn(sealed), ...atNextDeadline(sealed, log, now)]
}
