/** Decides who may make each request of the operator protocol. A request that is not listed needs the most rights. */
import type { Request, Response } from "../protocol/operatorMessages.ts"

/** These reads show the cluster's condition, and none of the application's state. */
const forClients = new Set(["status", "peers", "explain", "summary", "leaders", "history", "particulars"])

/** These reads need no `allowsRemoteChanges`. */
const forOperators = new Set(["services", "lookUpCall", "prepareCall", "relayCall"])

/** Returns the response that refuses a request, or undefined if the request is allowed. */
export const refusalOf = (request: Request, isOperator: boolean, allowsChanges: boolean): Response | undefined => {
  const read = "ask" in request ? request.ask : ""
  if (forClients.has(read)) return undefined
  if (!isOperator) return { not: "allowed", needsOperator: true }
  return allowsChanges || forOperators.has(read) ? undefined : { not: "allowed" }
}
