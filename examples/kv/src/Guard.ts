/**
 * Protection against cross-site requests and DNS rebinding.
 *
 * A foreign site can make a browser send simple requests to any reachable address, including localhost, and can point
 * its own domain at that address. Browsers send `Origin` with every write, and put the URL's host name in `Host`. Other
 * clients send no `Origin`.
 */
import * as Address from "@effect-raft/transport/Address"
import type { IncomingMessage } from "node:http"
import { isIP } from "node:net"
import * as Reply from "./Reply.ts"

/** The lowercase host name of `host`, `host:port` or `[::1]:port`. */
const nameIn = (host: string): string => host.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1").toLowerCase()

const isLocal = (name: string): boolean => name === "localhost" || name.endsWith(".localhost")

const isLoopback = (host: string): boolean => isLocal(host) || host === "::1" || host.startsWith("127.")

const forbiddenMessage = (name: string): string =>
  `a page at ${name} may not use this store: to allow it, start the node with --allow-host ${name}`

/**
 * Creates the guard for a node advertised at `http`. `allowed` are its additional host names. A request without `Host`
 * does not come from a browser.
 */
export const make = (http: string, allowed: ReadonlyArray<string>) => {
  const own = Address.parse(http)?.host.toLowerCase() ?? ""
  const names = new Set([own, ...allowed.map((name) => name.toLowerCase())])
  const isOwn = (name: string) => isIP(name) !== 0 || isLocal(name) || names.has(name)

  /** Returns the response for a rejected request, or undefined to allow it. */
  return ({ headers: { host, origin }, method }: IncomingMessage): Reply.Reply | undefined => {
    const name = host === undefined ? own : nameIn(host)
    // If a node on a loopback address receives `Host: evil.example`, that indicates DNS rebinding. A name without a dot
    // is allowed, because it comes from the hosts file or the local network.
    if (isLoopback(own) && name.includes(".") && !isOwn(name)) return Reply.forbidden(forbiddenMessage(name))
    if (origin === undefined || method === "GET" || method === "HEAD") return undefined
    const page = origin.replace(/^https?:\/\//, "")
    const isSame = page.toLowerCase() === host?.toLowerCase() && isOwn(name)
    return isSame || names.has(nameIn(page)) ? undefined : Reply.forbidden(forbiddenMessage(nameIn(page)))
  }
}
