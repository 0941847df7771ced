/** The source text of the application's command handlers, with which the replay check notices an edit. */
import { isChecked } from "../../machine/replayTrace.ts"
import type { HostedService } from "../multiService.ts"

/** The keys are display names. Each version of a command has its own, so a declared edit changes no source. */
export const sourcesOf = (services: ReadonlyArray<HostedService>): ReadonlyMap<string, string> =>
  new Map(
    services.filter(({ described }) => isChecked(described.id)).flatMap((
      { described: { commands, id }, due, handlers, onDue }
    ) =>
      Object.entries(handlers).filter(([name]) => Object.hasOwn(commands, name))
        .concat(due === undefined ? [] : [["onDue", [due, onDue]]])
        .map(([name, handler]) => [`${id}.${name}`, String(handler)] as const)
    )
  )
