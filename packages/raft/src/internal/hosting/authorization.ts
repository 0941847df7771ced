/**
 * Limits what pages may use of the services of a node.
 *
 * The server of clients sees the same services as always, but it refuses a payload unless its command or query is
 * allowed. So each way to a command or a query passes the same check: alone, with others, or watched.
 */
import type { ServedService } from "../remote/server/queryHandler.ts"
import type { Change } from "../service/watch/changeStream.ts"

/** What a page wants to use. */
export interface Use {
  readonly kind: "command" | "query" | "changes"
  /** Such as `app/Events`. */
  readonly service: string
  /** With the service, such as `app/Events.Open`. The stream of changes is `app/Events.changes`. */
  readonly name: string
  /** As the handler gets it. The stream of changes has none. */
  readonly payload: unknown
}

/**
 * What pages may use: a list of names, or a function that is asked for each command, query and stream.
 *
 * - `"app/Events.All"` is a query or a command. Pages that may ask a query may also watch it.
 * - `"app/Events.changes"` is the stream of all commands of the service, with their payloads and replies.
 * - `"app/Events"` is all of the service.
 */
export type Allowed = ReadonlyArray<string> | ((use: Use) => boolean)

type Services = ReadonlyMap<string, ServedService>

/** A command or a query may have the name of the stream. Then only the name of the service allows the stream. */
const nameOfChanges = (id: string, { commands, queries }: ServedService): string =>
  commands.has("changes") || queries.has("changes") ? id : `${id}.changes`

const namesOf = (services: Services): ReadonlyArray<string> =>
  [...services].flatMap(([id, service]) => {
    const tags = [...service.commands.keys(), ...service.queries.keys()]
    return [id, nameOfChanges(id, service), ...tags.map((tag) => `${id}.${tag}`)]
  })

/** A misspelt name allows nothing, and is the likely cause if the author of a page meets this refusal. */
const hintOf = (services: Services, names: ReadonlyArray<string>): string => {
  const known = namesOf(services)
  const unknown = names.filter((name) => !known.includes(name))
  return unknown.length === 0 ? "" : `. The route allows ${unknown.join(", ")}, which this node does not have`
}

/** The services as pages see them that may use only what is allowed. */
export const limit = (services: Services, allowed: Allowed): Services => {
  const names = typeof allowed === "function" ? [] : allowed
  const hint = hintOf(services, names)
  const isAllowed = typeof allowed === "function"
    // A function without types may return a promise, which allows nothing.
    ? (use: Use) => allowed(use) === true
    : ({ name, service }: Pick<Use, "name" | "service">) => names.includes(service) || names.includes(name)
  const check = (use: Use): void => {
    if (!isAllowed(use)) throw new Error(`pages may not use ${use.name}${hint}`)
  }
  return new Map([...services].map(([id, service]) => [id, limitOne(id, service, check)]))
}

/** Whether pages may send any command. */
export const hasCommands = (services: Services, allowed: Allowed): boolean =>
  typeof allowed === "function" ||
  [...services].some(([id, { commands }]) =>
    allowed.includes(id) || [...commands.keys()].some((tag) => allowed.includes(`${id}.${tag}`))
  )

const limitOne = (id: string, service: ServedService, check: (use: Use) => void): ServedService => {
  const { described, queries } = service
  const { codecs, prefix = "" } = described
  const acceptPayload = (logged: string, json: unknown): unknown => {
    const payload = codecs.acceptPayload(logged, json)
    check({ kind: "command", service: id, name: `${id}.${logged.slice(prefix.length)}`, payload })
    return payload
  }
  const limited = [...queries].map(([tag, query]) => {
    const decode = (json: unknown): unknown => {
      const payload = query.payload.decode(json)
      check({ kind: "query", service: id, name: `${id}.${tag}`, payload })
      return payload
    }
    return [tag, { ...query, payload: { ...query.payload, decode } }] as const
  })
  const changes = described.changes && {
    ...described.changes,
    read: reading(
      described.changes.read,
      () => check({ kind: "changes", service: id, name: nameOfChanges(id, service), payload: undefined })
    )
  }
  return {
    ...service,
    queries: new Map(limited),
    described: { ...described, codecs: { ...codecs, acceptPayload }, ...(changes !== undefined && { changes }) }
  }
}

/**
 * Pages that may not see the changes get `Missed` for each, which clients of every release know: something has changed,
 * and a query tells what.
 */
const reading = <Event>(read: (event: Event) => Change | undefined, check: () => void) => (event: Event) => {
  const change = read(event)
  try {
    check()
    return change
  } catch {
    return change && { _tag: "Missed" as const, at: change.at }
  }
}
