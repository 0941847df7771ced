/**
 * The names, capabilities and command codecs of the typed services that share one log.
 *
 * Commands of the first service are logged as if it ran alone, so a single-service node can add services and keep its
 * log. Commands of the other services are prefixed with their service ID. Only members that run all the services can
 * read such a log, so the cluster first agrees on each service as a capability (`StateMachine.abilities`). If the log
 * has another first service than this node, `serviceOrder.ts` translates the names.
 */
import * as Schema from "effect/Schema"
import { dueCapability, laterCapability } from "../../capabilities/serviceCapabilities.ts"
import { advertisedBy } from "../../capabilities/timeCapabilities.ts"
import type { Calendar } from "../../clocks/calendar.ts"
import * as CommandNames from "../../commands/services/commandNames.ts"
import { Unsupported } from "../../state/snapshot/unsupported.ts"
import * as Codecs from "../format/codecs.ts"
import type { HostedService } from "./hostedService.ts"
import type { Described } from "./registry.ts"
import { timeUseOf } from "./timeOptions.ts"

export type { HostedService }

/** A node's services, and the IDs of its retired services. */
export interface HostedServices {
  readonly first: HostedService
  readonly others: ReadonlyArray<HostedService>
  readonly retired: ReadonlyArray<string>
  /** The retired service that is listed before `first`, if any. */
  readonly retiredFirst?: string | undefined
  /** Identifies the first service of the log. Default: `first`. */
  readonly order?: { readonly owner: string }
  /** Defined in a state machine that has a service with dates. */
  readonly calendar?: Calendar | undefined
}

const serviceCapability = (id: string, { first }: HostedServices): string => laterCapability(id, first.described.id)

/** The capabilities that enable the default services. */
export const defaultCapabilities = (services: HostedServices): ReadonlyArray<string> =>
  services.others.filter(({ isDefault }) => isDefault)
    .flatMap(({ described: { id } }) => [serviceCapability(id, services), dueCapability(id)])

/** The service that owns a snapshot without service IDs. This node may not run it. */
export const ownerOf = ({ first, order }: HostedServices): string => order?.owner ?? first.described.id

/** Snapshots store the owner's state even if it is the initial state. */
export const isOwner = (service: HostedService, services: HostedServices): boolean =>
  service.described.id === ownerOf(services)

/** Whether the node lists only one service, counting the retired ones. */
export const isSingle = ({ others, retired }: HostedServices): boolean => others.length + retired.length === 0

/** The prefix of a service's command and query names. */
export const prefixOf = ({ described: { id } }: HostedService, { first }: HostedServices): string =>
  CommandNames.prefixOf(id, first.described.id)

/** The commands of all services, keyed by their names in the log. */
export const commandsOf = (services: HostedServices): Described["commands"] =>
  Object.fromEntries(
    [services.first, ...services.others].flatMap((service) =>
      Object.entries(service.described.commands).map(([tag, command]) => [prefixOf(service, services) + tag, command])
    )
  )

/** A command or query, with its name in the log. */
interface Operation {
  readonly name: string
  readonly service: HostedService
  readonly tag: string
}

const operationsOf = (services: HostedServices): ReadonlyArray<Operation> =>
  [services.first, ...services.others].flatMap((service) =>
    Object.keys({ ...service.described.commands, ...service.described.queries })
      .map((tag) => ({ name: prefixOf(service, services) + tag, service, tag }))
  )

const displayNameOf = ({ service, tag }: Pick<Operation, "service" | "tag">): string => `${service.described.id}.${tag}`

/** Looks up an operation by its whole name, because one service ID may be a prefix of another. */
const lookupIn = (services: HostedServices): (name: string) => Operation => {
  const operations = new Map(operationsOf(services).map((each) => [each.name, each]))
  return (name) => operations.get(name) ?? { name, service: services.first, tag: name }
}

/** Maps the name of a command or query in the log to its display name. */
export const nameIn = (services: HostedServices): (name: string) => string => {
  const lookup = lookupIn(services)
  return (name) => displayNameOf(lookup(name))
}

/**
 * Throws unless every name in the log identifies one operation of one service.
 *
 * A node does not know the commands of a retired service, so it skips every command that starts with that service's
 * prefix. Old logs depend on this behaviour. A running service therefore must not have a command with that prefix.
 */
export const checkNames = (services: HostedServices): void => {
  const { first, others, retired } = services
  const ids = [first, ...others].map((service) => service.described.id).concat(retired)
  if (new Set(ids).size < ids.length) throw new TypeError(`a service is listed twice: ${ids.join(", ")}`)
  const lookup = lookupIn(services)
  for (const operation of operationsOf(services)) {
    const { name, service, tag } = operation
    const isUnder = (id: string) => name.startsWith(`${id}/`)
    if (service === first && ids.some(isUnder)) {
      throw new TypeError(`${name} starts with the id of another service, so its name in the log would be ambiguous`)
    }
    if (lookup(name).service !== service) {
      throw new TypeError(
        `${displayNameOf(operation)} and ${displayNameOf(lookup(name))} are both named ${name} in the log. Rename one`
      )
    }
    const shadowing = Object.hasOwn(service.described.commands, tag) ? retired.find(isUnder) : undefined
    if (shadowing !== undefined) {
      throw new TypeError(
        `${displayNameOf(operation)} would be ignored as a command of the retired service ${shadowing}. ` +
          `Use a service ID that does not start with "${shadowing}/", or keep running ${shadowing}`
      )
    }
  }
}

/** See `StateMachine.abilities`. */
export const abilitiesOf = (services: HostedServices): ReadonlyArray<string> => [
  ...services.others.map(({ described: { id } }) => serviceCapability(id, services)),
  ...[services.first, ...services.others].map(timeUseOf).flatMap(advertisedBy),
  ...services.retired.flatMap((id) => [`-${serviceCapability(id, services)}`, `-${dueCapability(id)}`])
]

/** The tag that replaces commands of retired services. */
export const ignored = ""

/**
 * Detects that the services were reordered. Only the first service logs commands without a prefix, so this returns an
 * error if a command without a prefix belongs to another service.
 */
const misorderedCommand = ({ first, others }: HostedServices, text: string): Unsupported | undefined => {
  const tagIn = ({ described }: HostedService) =>
    Object.keys(described.commands).find((tag) => text.startsWith(`[${JSON.stringify(tag)},`))
  const owners = others.filter((service) => tagIn(service) !== undefined)
  if (owners[0] === undefined || tagIn(first) !== undefined) return undefined
  const tag = tagIn(owners[0])
  const id = first.described.id
  const owner = owners.map((service) => service.described.id).join(" or ")
  return new Unsupported(
    `${tag} was logged for the first typed service, but is a command of ${owner}. ` +
      `Move the original first typed service back before ${id} in Replicated.node. ` +
      `If the order has not changed, start the node with a version that has ${id}.${tag}`
  )
}

/** The codecs for the commands of all services. For a state, use the codecs of its own service. */
export const codecsOf = (services: HostedServices): Codecs.Codecs => {
  if (isSingle(services)) return services.first.described.codecs
  const codecs = Codecs.make({ commands: commandsOf(services), state: Schema.Null, nameOf: nameIn(services) })
  const retired = services.retired.map((id) => `[${JSON.stringify(`${id}/`).slice(0, -1)}`)
  return {
    ...codecs,
    decodeCommand: (text, isStrict) => {
      try {
        return retired.some((head) => text.startsWith(head))
          ? [ignored, undefined]
          : codecs.decodeCommand(text, isStrict)
      } catch (error) {
        throw error instanceof Unsupported ? misorderedCommand(services, text) ?? error : error
      }
    }
  }
}
