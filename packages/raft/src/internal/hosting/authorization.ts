/**
 * Authorization for the clients of routes and transports: restricts which commands, queries, change feeds and parts
 * they may use.
 *
 * `RequestServer` receives wrapped services whose payload decoders throw unless the operation is allowed. Every request
 * therefore passes the same check, whether it is single, batched or a watch.
 */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Caller } from "../../Transport.ts"
import { readRequest } from "../remote/protocol/clientMessages.ts"
import type { Channel, RequestServer } from "../remote/server/clientServer.ts"
import { PolicyDefect } from "../remote/server/defectReports.ts"
import type { ServedParts } from "../remote/server/partCalls.ts"
import type { ServedService } from "../remote/server/queryHandler.ts"
import type { Change } from "../service/definition/changeStream.ts"
import { tagOf } from "../service/definition/commandVersions.ts"
import { permissionOf } from "../service/definition/fieldOperations.ts"

/** An operation that a remote client requests, as passed to an `Allowed` predicate. */
export interface Use {
  readonly kind: "command" | "query" | "changes"
  /** The service ID, such as `app/Events`. */
  readonly service: string
  /** The qualified name of the operation, such as `app/Events.Open`. The change feed is `app/Events.changes`. */
  readonly name: string
  /** The decoded payload, as the handler receives it. Undefined for the change feed. */
  readonly payload: unknown
  /**
   * The client's identity, from the certificate that the node has verified. It is absent without mutual TLS, and on an
   * HTTP route. A shared secret gives no identity, and neither does the ID that a client chooses.
   */
  readonly caller?: Caller
}

/**
 * The operations that remote clients may use: an allowlist of names, or a predicate that is called for each command,
 * query and stream.
 *
 * - `"app/Events.All"` allows one query or command. An allowed query may also be watched.
 * - `"app/Events.changes"` allows the change feed, which includes the payload and reply of every command.
 * - `"app/Events"` allows the whole service, apart from the workers of its queues.
 * - `"app/Fleet.alive.renew"` allows `Leases.hold` for the field `alive`. It is a query with the payload
 *   `{ key, token }`. No name allows a client to expire a lease.
 * - `Outbox.permission(Events, "mails")` allows the worker of a queue, with its lock. A predicate receives that name as
 *   the `service` and `name` of a command without a payload.
 * - In a node's `allows`, `"effect-raft/Sql"` allows a whole part. A predicate receives it as a command without a
 *   payload.
 */
export type Allowed = ReadonlyArray<string> | ((use: Use) => boolean)

type Services = ReadonlyMap<string, ServedService>

/** The allowlist name of the change feed. It is the service ID if a command or query is already named `changes`. */
const nameOfChanges = (id: string, { commands, queries }: ServedService): string =>
  commands.has("changes") || queries.has("changes") ? id : `${id}.changes`

/** Maps the name of each queue's lock to the queue's name in an allowlist. */
const queuesOf = (services: Services): ReadonlyMap<string, string> =>
  new Map(
    [...services].flatMap(([id, { described }]) =>
      Object.values(described.commands).flatMap(({ queue }) =>
        queue === undefined ? [] : [[`${id}.${queue}`, permissionOf(id, queue)] as const]
      )
    )
  )

/** The use of a part or a queue, which is allowed as a whole. */
const wholeUse = (name: string): Use => ({ kind: "command", service: name, name, payload: undefined })

/** The queues whose worker may need this use of the locks. `EnableProbes` names no lock, and every holder sends it. */
const queuesNeeding = ({ name, payload, service }: Use, queues: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  if (service !== "effect-raft/Locks") return []
  const lock = Predicate.hasProperty(payload, "name") ? payload.name : undefined
  return [...queues].flatMap(([own, queue]) => own === lock || name === `${service}.EnableProbes` ? queue : [])
}

const namesOf = (services: Services): ReadonlyArray<string> =>
  [...services].flatMap(([id, service]) => {
    const tags = [...service.commands.keys(), ...service.queries.keys()]
    return [id, nameOfChanges(id, service), ...tags.map((tag) => `${id}.${tag}`)]
  })

/**
 * Reports the names in the allowlist that match nothing, because a misspelt name is the likely cause of a rejection.
 */
const hintOf = (known: ReadonlyArray<string>, names: ReadonlyArray<string>, owner: string): string => {
  const unknown = names.filter((name) => !known.includes(name))
  return unknown.length === 0 ? "" : `. ${owner} allows ${unknown.join(", ")}, which this node does not have`
}

const accepts = (predicate: (use: Use) => boolean, use: Use): boolean => {
  try {
    // Accept only `true`, because an untyped predicate may return a promise, which is truthy.
    return predicate(use) === true
  } catch (cause) {
    throw new PolicyDefect("the `allows` function has thrown", { cause })
  }
}

/**
 * The response to a read-only client that requests a session. No session is opened, so such clients cannot fill the
 * session table. The client then sends its command without a session, and receives the authorization error.
 */
const withoutSession = "{\"seen\":0}"

const opensSession = (text: string): boolean => {
  const request = readRequest(text)
  return request !== undefined && "do" in request && request.do.length === 0
}

/** Whether the names include at least one command. */
const hasCommands = (services: Services, parts: ServedParts, names: ReadonlyArray<string>): boolean =>
  [...parts].some(([id, { commands }]) => commands !== undefined && names.includes(id)) ||
  [...services].some(([id, { commands }]) =>
    names.includes(id) || [...commands.keys()].some((tag) => names.includes(`${id}.${tag}`))
  )

const wording = {
  route: { clients: "browser clients", owner: "The route" },
  transport: { clients: "remote clients", owner: "The node" }
}

/** Returns a variant of the server's `answer` that rejects the operations that are not allowed. */
export const limit = (
  server: RequestServer,
  allowed: Allowed,
  via: keyof typeof wording,
  parts: ServedParts = new Map()
): (request: string, channel: Channel) => Effect.Effect<string> => {
  const { clients, owner } = wording[via]
  const names = typeof allowed === "function" ? [] : allowed
  const queues = queuesOf(server.services)
  const hint = hintOf([...namesOf(server.services), ...parts.keys(), ...queues.values()], names, owner)
  const permits = typeof allowed === "function"
    ? (use: Use) => accepts(allowed, use)
    : ({ name, service }: Pick<Use, "name" | "service">) => names.includes(service) || names.includes(name)
  const isAllowed = (use: Use, caller: Caller | undefined): boolean => {
    const asks = (use: Use) => permits(caller === undefined ? use : { ...use, caller })
    return asks(use) || queuesNeeding(use, queues).some((queue) => asks(wholeUse(queue)))
  }
  const isPartAllowed = (id: string, caller: Caller | undefined): boolean => {
    try {
      return isAllowed(wholeUse(id), caller)
    } catch {
      return false
    }
  }
  const servicesOf = oncePerCaller((caller) => {
    const check = (use: Use): void => {
      if (!isAllowed(use, caller)) throw new Error(`${clients} may not use ${use.name}${hint}`)
    }
    return new Map([...server.services].map(([id, service]) => [id, limitOne(id, service, check)]))
  })
  // A predicate is assumed to permit some commands.
  const mayCommand = typeof allowed === "function" || hasCommands(server.services, parts, names) ||
    [...queues.values()].some((queue) => names.includes(queue))
  const partsOf = (caller: Caller | undefined) => new Map([...parts].filter(([id]) => isPartAllowed(id, caller)))
  // Optimization: an allowlist ignores the caller and never changes its answer, so all requests share these.
  const listed = typeof allowed === "function"
    ? undefined
    : { services: servicesOf(undefined), parts: partsOf(undefined) }
  return (request, channel) => {
    if (!mayCommand && opensSession(request)) return Effect.succeed(withoutSession)
    const { caller } = channel
    return server.answer(request, { ...channel, ...listed ?? { services: servicesOf(caller), parts: partsOf(caller) } })
  }
}

/** Keeps each caller's services for as long as its connection keeps the caller. */
const oncePerCaller = (make: (caller: Caller | undefined) => Services): typeof make => {
  const anonymous = make(undefined)
  const known = new WeakMap<Caller, Services>()
  return (caller) => {
    if (caller === undefined) return anonymous
    const services = known.get(caller) ?? make(caller)
    known.set(caller, services)
    return services
  }
}

const limitOne = (id: string, service: ServedService, check: (use: Use) => void): ServedService => {
  const { described, queries } = service
  const { codecs, prefix = "" } = described
  const checkOperation = (queue: string | undefined, use: Use) =>
    check(queue === undefined ? use : wholeUse(permissionOf(id, queue)))
  const acceptPayload = (logged: string, json: unknown): unknown => {
    const payload = codecs.acceptPayload(logged, json)
    const own = logged.slice(prefix.length)
    const name = `${id}.${tagOf(described, own)}`
    checkOperation(described.commands[own]?.queue, { kind: "command", service: id, name, payload })
    return payload
  }
  const limited = [...queries].map(([tag, query]) => {
    const decode = (json: unknown): unknown => {
      const payload = query.payload.decode(json)
      checkOperation(described.queries[tag]?.queue, { kind: "query", service: id, name: `${id}.${tag}`, payload })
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
