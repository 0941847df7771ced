/** Decides who may make each request of the operator protocol. A request that is not listed needs the most rights. */
import * as Predicate from "effect/Predicate"
import { readRequest } from "../protocol/clientMessages.ts"
import type { Request, Response } from "../protocol/operatorMessages.ts"

/** These reads show the cluster's condition, and none of the application's state. */
const forClients = new Set(["status", "peers", "explain", "summary", "leaders", "history", "particulars"])

/** These reads need no `allowsRemoteChanges`. */
const forOperators = new Set(["services", "lookUpCall", "prepareCall", "relayCall"])

/** `relayCall` carries a client's request, which may hold commands. */
const relaysCommands = (request: Request): boolean => {
  const payload = "ask" in request ? request.payload : undefined
  if (!Predicate.hasProperty(payload, "request") || typeof payload.request !== "string") return false
  return Predicate.hasProperty(readRequest(payload.request), "do")
}

/** Returns the response that refuses a request, or undefined if the request is allowed. */
export const refusalOf = (request: Request, isOperator: boolean, allowsChanges: boolean): Response | undefined => {
  const read = "ask" in request ? request.ask : ""
  if (forClients.has(read)) return undefined
  if (!isOperator) return { not: "allowed", needsOperator: true }
  return allowsChanges || (forOperators.has(read) && !relaysCommands(request)) ? undefined : { not: "allowed" }
}
