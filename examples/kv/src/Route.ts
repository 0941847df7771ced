/**
 * Parses a request's method and path into a route.
 *
 * The raw path is parsed, because `URL` would resolve `.` and `..`, even percent-encoded, and both are valid keys.
 * Everything after `/kv/` is the key, including slashes.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"
import * as Query from "./Query.ts"
import * as Reply from "./Reply.ts"

/** The maximum key size, in UTF-8 bytes. */
export const maxKeyBytes = 1024

/**
 * The largest accepted `wait`, in milliseconds. Proxies such as nginx time out after a minute, so the actual wait is
 * capped at `waitCap`.
 */
const maxWait = 60_000
const waitCap = 50_000

export type OfKeys =
  | Get
  | { readonly _tag: "Put" | "Delete" | "Cas"; readonly key: string }
  | List

export type Route =
  | OfKeys
  | { readonly _tag: "Status" | "Health" | "Events" | "Metrics" | "Snapshot" }
  | OfPage
  | { readonly _tag: "Explain"; readonly index: number | undefined }
  | Admin

/** Dashboard routes: static files, the event stream and the key list. */
export type OfPage = { readonly _tag: "Page"; readonly file: string } | { readonly _tag: "Live" } | Preview

export interface Preview {
  readonly _tag: "Preview"
  readonly prefix: string
  readonly after: string
}

export interface Get {
  readonly _tag: "Get"
  readonly key: string
  readonly freshness: ReadOptions
  /** The long-poll timeout, in milliseconds; undefined responds immediately. */
  readonly wait: number | undefined
}

export interface List {
  readonly _tag: "List"
  readonly prefix: string
  /** Lists only keys after this one. */
  readonly after: string
  /** The maximum number of entries; undefined for all. */
  readonly limit: number | undefined
  readonly freshness: ReadOptions
}

/** The preconditions of a membership change, as in `Raft.changeMembership`. */
export interface Conditions {
  readonly expected: number | undefined
  readonly ignoresHealth: boolean
}

/** Operator routes. */
export type Admin =
  | { readonly _tag: "AddMember"; readonly conditions: Conditions }
  | { readonly _tag: "Promote" | "Remove" | "Move"; readonly id: string; readonly conditions: Conditions }
  | { readonly _tag: "Transfer" | "AbortTransfer" }

/** The consistency level of a read. Default: linearizable. */
export interface ReadOptions {
  readonly consistency: "linearizable" | "lease" | "stale" | undefined
  /** The staleness bound of a stale read, in milliseconds. */
  readonly maxAge: number | undefined
}

type Parsed = Result.Result<Route, Reply.Reply>

/** Parses a request line into a route, or fails with the error response. */
export const parse = (method: string, target: string): Parsed => {
  // A client that treats this server as a proxy sends an absolute URL.
  const local = target.startsWith("/") ? target : target.replace(/^https?:\/\/[^/?]*/i, "")
  const queryStart = local.indexOf("?")
  const path = queryStart < 0 ? local : local.slice(0, queryStart)
  const query = queryStart < 0 ? "" : local.slice(queryStart + 1)
  // HEAD is handled as GET; Node omits the body.
  const verb = method === "HEAD" ? "GET" : method
  const page = pages.get(path)
  if (page !== undefined) return only("GET", verb, plain(query, page))
  if (path.startsWith("/admin/")) return admin(verb, path, query)
  if (path.startsWith("/page/")) return only("GET", verb, ofPage(path.slice("/page/".length), query))
  if (path === "/kv") return only("GET", verb, list(query))
  const [found, encoded = "", cas] = /^\/kv\/(.*?)(\/cas)?$/s.exec(path) ?? []
  if (found === undefined) return Result.fail(Reply.notFound)
  return Result.flatMap(keyOf(encoded), (key) => cas === undefined ? ofKey(verb, key, query) : ofCas(verb, key, query))
}

const pages: ReadonlyMap<string, Route> = new Map([
  ["/", { _tag: "Page", file: "index.html" }],
  ["/status", { _tag: "Status" }],
  ["/health", { _tag: "Health" }],
  ["/events", { _tag: "Events" }],
  ["/metrics", { _tag: "Metrics" }]
])

/** A route without parameters. */
const plain = (query: string, route: Route): Parsed => Result.map(Query.parse(query, []), () => route)

const only = (allowed: string, method: string, route: Parsed): Parsed =>
  method === allowed ? route : Result.fail(Reply.methodNotAllowed(allowed === "GET" ? ["GET", "HEAD"] : [allowed]))

const ofKey = (method: string, key: string, query: string): Parsed => {
  switch (method) {
    case "GET":
      return Result.gen(function*() {
        const parameters = yield* Query.parse(query, ["wait", ...freshnessNames])
        const wait = yield* Query.numberOf(parameters, "wait")
        if (wait !== undefined && wait > maxWait) return yield* Query.reject(`wait must be at most ${maxWait}`)
        const within = wait === undefined ? undefined : Math.min(wait, waitCap)
        return { _tag: "Get", key, freshness: yield* freshnessOf(parameters), wait: within }
      })
    case "PUT":
      return plain(query, { _tag: "Put", key })
    case "DELETE":
      return plain(query, { _tag: "Delete", key })
    default:
      return Result.fail(Reply.methodNotAllowed(["GET", "HEAD", "PUT", "DELETE"]))
  }
}

/** If a key ends in `/cas`, the client must encode that suffix as `%2Fcas`. */
const ofCas = (method: string, key: string, query: string): Parsed =>
  only("POST", method, plain(query, { _tag: "Cas", key }))

const list = (text: string): Parsed =>
  Result.gen(function*() {
    const query = yield* Query.parse(text, ["prefix", "after", "limit", ...freshnessNames])
    const prefix = yield* Query.textOf(query, "prefix", maxKeyBytes)
    const after = yield* Query.textOf(query, "after", maxKeyBytes)
    const limit = yield* Query.numberOf(query, "limit")
    if (limit === 0) return yield* Query.reject("limit must be at least 1")
    return { _tag: "List", prefix, after, limit, freshness: yield* freshnessOf(query) }
  })

const ofPage = (name: string, text: string): Parsed => {
  if (name === "live") return plain(text, { _tag: "Live" })
  if (name !== "keys") return plain(text, { _tag: "Page", file: name })
  return Result.gen(function*() {
    const query = yield* Query.parse(text, ["prefix", "after"])
    const prefix = yield* Query.textOf(query, "prefix", maxKeyBytes)
    return { _tag: "Preview", prefix, after: yield* Query.textOf(query, "after", maxKeyBytes) }
  })
}

const admin = (method: string, path: string, text: string): Parsed => {
  if (path === "/admin/explain") {
    return only("GET", method, numbered(text, "index", (index) => ({ _tag: "Explain", index })))
  }
  if (path === "/admin/snapshot") return only("POST", method, plain(text, { _tag: "Snapshot" }))
  if (path === "/admin/members") {
    return only("POST", method, change(text, (conditions) => ({ _tag: "AddMember", conditions })))
  }
  if (path === "/admin/transfer") {
    if (method === "DELETE") return plain(text, { _tag: "AbortTransfer" })
    return method === "POST"
      ? plain(text, { _tag: "Transfer" })
      : Result.fail(Reply.methodNotAllowed(["POST", "DELETE"]))
  }
  const [found, segment = "", promote] = /^\/admin\/members\/([^/]+)(\/promote)?$/.exec(path) ?? []
  if (found === undefined) return Result.fail(Reply.notFound)
  const id = Query.decode(segment)
  if (id === undefined) return Query.reject("the id is not percent-encoded UTF-8")
  if (promote !== undefined) {
    return only("POST", method, change(text, (conditions) => ({ _tag: "Promote", id, conditions })))
  }
  if (method !== "DELETE" && method !== "PUT") return Result.fail(Reply.methodNotAllowed(["PUT", "DELETE"]))
  return change(text, (conditions) => ({ _tag: method === "PUT" ? "Move" : "Remove", id, conditions }))
}

/** A membership change route. */
const change = (text: string, route: (conditions: Conditions) => Route): Parsed =>
  Result.gen(function*() {
    const query = yield* Query.parse(text, ["expected", "ignoresHealth"])
    const expected = yield* Query.numberOf(query, "expected")
    const ignoresHealth = query.get("ignoresHealth") ?? "false"
    if (ignoresHealth !== "true" && ignoresHealth !== "false") {
      return yield* Query.reject("ignoresHealth must be true or false")
    }
    return route({ expected, ignoresHealth: ignoresHealth === "true" })
  })

/** A route whose only parameter is a log index. */
const numbered = (text: string, name: string, route: (index: number | undefined) => Route): Parsed =>
  Result.flatMap(Query.parse(text, [name]), (query) => Result.map(Query.numberOf(query, name), route))

const keyOf = (encoded: string): Result.Result<string, Reply.Reply> => {
  const key = Query.decode(encoded)
  if (key === undefined) return Query.reject("the key is not percent-encoded UTF-8")
  if (key === "") return Query.reject("the key is empty")
  return Buffer.byteLength(key) > maxKeyBytes
    ? Result.fail(Reply.tooLarge("the key", maxKeyBytes))
    : Result.succeed(key)
}

const freshnessNames = ["consistency", "max-age"]

const freshnessOf = (query: Query.Query): Result.Result<ReadOptions, Reply.Reply> =>
  Result.gen(function*() {
    const consistency = query.get("consistency")
    const maxAge = yield* Query.numberOf(query, "max-age")
    if (maxAge !== undefined && consistency !== "stale") {
      return yield* Query.reject("max-age requires consistency=stale")
    }
    return consistency === undefined || consistency === "linearizable" || consistency === "lease" ||
        consistency === "stale"
      ? { consistency, maxAge }
      : yield* Query.reject("consistency must be linearizable, lease or stale")
  })
