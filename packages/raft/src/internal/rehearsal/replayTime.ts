/** The time that the handlers of a rehearsal get from the clock. */
import type { DateOffset, LoggedTime } from "../clocks/calendar.ts"
import type { SessionTable } from "../commands/sessions/sessionTable.ts"

/** Below feature level 5, a log may have no date. Its replay then starts `today`. */
export const make = (table: SessionTable, today: number): LoggedTime => {
  let assumed: DateOffset | undefined
  return {
    get now() {
      return table.now
    },
    get date() {
      return table.date ?? (assumed ??= { index: 0, offset: today - table.now, floor: 0 })
    }
  }
}
