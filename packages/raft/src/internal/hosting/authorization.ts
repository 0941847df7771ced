/**
 * Authorization for browser clients: restricts which commands, queries and change feeds they may use.
 *
 * `RequestServer` receives wrapped services whose payload decoders throw unless the operation is allowed. Every request
 * therefore passes the same check, whether it is single, batched or a watch.
 */
import { PolicyDefect } from "../remote/server/defectReports.ts"
import type { ServedService } from "../remote/server/queryHandler.ts"
import type { Change } from "../service/definition/changeStream.ts"
import { tagOf } from "../service/definition/commandVersions.ts"

/** An operation that a browser client requests, as passed to an `Allowed` predicate. */
export interface Use {
  readonly kind: "command" | "query" | "changes"
  /** The service ID, such as `app/Events`. */
  readonly service: string
  /** The qualified name of the operation, such as `app/Events.Open`. The change feed is `app/Events.changes`. */
  readonly name: string
  /** The decoded payload, as the handler receives it. Undefined for the change feed. */
  readonly payload: unknown
}

/**
 * The operations that browser clients may use: an allowlist of names, or a predicate that is called for each command,
 * query and stream.
 *
 * - `"app/Events.All"` allows one query or command. An allowed query may also be watched.
 * - `"app/Events.changes"` allows the change feed, which includes the payload and reply of every command.
 * - `"app/Events"` allows the whole service.
 */
export type Allowed = ReadonlyArray<string> | ((use: Use) => boolean)

type Services = ReadonlyMap<string, ServedService>

/** The allowlist name of the change feed. It is the service ID if a command or query is already named `changes`. */
const nameOfChanges = (id: string, { commands, queries }: ServedService): string =>
  commands.has("changes") || queries.has("changes") ? id : `${id}.changes`

const namesOf = (services: Services): ReadonlyArray<string> =>
  [...services].flatMap(([id, service]) => {
    const tags = [...service.commands.keys(), ...service.queries.keys()]
    return [id, nameOfChanges(id, service), ...tags.map((tag) => `${id}.${tag}`)]
  })

/**
 * Reports the names in the allowlist that match nothing, because a misspelt name is the likely cause of a rejection.
 */
const hintOf = (services: Services, names: ReadonlyArray<string>): string => {
  const known = namesOf(services)
  const unknown = names.filter((name) => !known.includes(name))
  return unknown.length === 0 ? "" : `. The route allows ${unknown.join(", ")}, which this node does not have`
}

const accepts = (predicate: (use: Use) => boolean, use: Use): boolean => {
  try {
    // Accept only `true`, because an untyped predicate may return a promise, which is truthy.
    return predicate(use) === true
  } catch (cause) {
    throw new PolicyDefect("the `allows` function has thrown", { cause })
  }
}

/** Wraps the services so that they reject operations that are not allowed. */
export const limit = (services: Services, allowed: Allowed): Services => {
  const names = typeof allowed === "function" ? [] : allowed
  const hint = hintOf(services, names)
  const isAllowed = typeof allowed === "function"
    ? (use: Use) => accepts(allowed, use)
    : ({ name, service }: Pick<Use, "name" | "service">) => names.includes(service) || names.includes(name)
  const check = (use: Use): void => {
    if (!isAllowed(use)) throw new Error(`browser clients may not use ${use.name}${hint}`)
  }
  return new Map([...services].map(([id, service]) => [id, limitOne(id, service, check)]))
}

/** Whether `allowed` permits at least one command. A predicate is assumed to permit some. */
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
    check({ kind: "command", service: id, name: `${id}.${tagOf(described, logged.slice(prefix.length))}`, payload })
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
    read: redactUnless(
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
 * Redacts the change feed for unauthorized clients by replacing each change with `Missed`. Clients of every version
 * handle that by querying the state again.
 */
const redactUnless = <Event>(read: (event: Event) => Change | undefined, check: () => void) => (event: Event) => {
  const change = read(event)
  try {
    check()
    return change
  } catch {
    return change && { _tag: "Missed" as const, at: change.at }
  }
}
