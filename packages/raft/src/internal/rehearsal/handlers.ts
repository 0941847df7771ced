/** Identifies the handlers of the deployed release, and finds their counterparts in the log and in the new release. */
import { timeUseOf } from "../service/definition/timeOptions.ts"
import { splitName } from "../service/format/versionedNames.ts"
import type { Slot } from "../service/machine/slot.ts"
import type { Findings, Handler } from "./finding.ts"
import type { Release } from "./release.ts"

/** `own` is the command's name within its service, as in `Order@2`. */
export const ofCommand = (service: string, own: string): Handler => {
  const [tag, version] = splitName(own)
  return { service, name: `${service}.${own}`, tag, version }
}

/** `version` is the `dueVersion` that the log has enabled. */
export const ofDeadline = (service: string, version: number): Handler => ({
  service,
  name: `${service}.onDue`,
  tag: undefined,
  version
})

/** The versions that a service has of a handler's command, or of `onDue`. */
export const versionsIn = ({ service }: Slot, { tag }: Handler): ReadonlyArray<number> =>
  tag === undefined
    ? timeUseOf(service).dueVersions
    : Object.keys(service.described.commands).map(splitName).flatMap(([name, version]) => name === tag ? [version] : [])

/** Zero if the service lacks the command. */
export const newestIn = (slot: Slot, handler: Handler): number => Math.max(0, ...versionsIn(slot, handler))

/**
 * Examines a logged command that the deployed release lacks. If `Order@2` was rolled back to `Order`, then the log
 * still has its calls, and a new release that declares version 2 again would replay them with another handler.
 */
export const laterVersionsOf = (logged: string, index: number, old: Release, next: Release): Findings => {
  const [command, version] = splitName(logged)
  return [...old.commands.values()].flatMap(({ id, name, operation, own }): Findings => {
    const handler = ofCommand(id, own)
    if (operation.isPrevious || splitName(name)[0] !== command || version <= handler.version) return []
    const later = { _tag: "LaterVersion", handler, version } as const
    if (!next.slots.some((slot) => slot.id === id && versionsIn(slot, handler).includes(version))) return [later]
    const example = () => `entry ${index} calls ${logged}`
    return [later, { _tag: "VersionReused", service: id, handler, version, example }]
  })
}
