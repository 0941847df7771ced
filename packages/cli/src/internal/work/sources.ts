/** Selects the sources of work that a command covers. */
import * as CronWork from "./cronWork.ts"
import * as OutboxWork from "./outboxWork.ts"
import type { Source } from "./source.ts"
import * as SqlWork from "./sqlWork.ts"
import * as StoresWork from "./storesWork.ts"

export const all = (options: StoresWork.Options = {}): ReadonlyArray<Source> => [
  StoresWork.make(options),
  SqlWork.source,
  CronWork.source,
  OutboxWork.source
]

/** Only the workflows of the stores have activities. */
export const forRetry = (activities: ReadonlyArray<string>): ReadonlyArray<Source> =>
  activities.length === 0 ? all() : [StoresWork.make({ activities })]
