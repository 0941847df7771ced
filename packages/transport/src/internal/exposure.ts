/** Decides whether a node may open its port. */
import { AddressInvalid, TransportError } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { isLocal, locate } from "../Address.ts"
import { isGuarded, type TcpOptions } from "../TcpOptions.ts"
import { withoutFileMarks } from "./secretSetting.ts"

/**
 * Whether the node has a client secret, but nothing by which to tell a client from an operator. One of two secrets may
 * equal the client secret, while a rotation hands that secret over to the clients.
 */
const hasLoneClientSecret = ({ clientSecret, otherSecret, secret, tls }: TcpOptions): boolean => {
  if (clientSecret === undefined || (tls !== undefined && tls.isMutual !== false)) return false
  const textOf = (each: Redacted.Redacted<string>) => withoutFileMarks(Redacted.value(each))
  return [secret, otherSecret].every((own) => own === undefined || textOf(own) === textOf(clientSecret))
}

const faultOf = (options: TcpOptions, secretVariable: string | undefined): string | undefined => {
  if (isGuarded(options) || options.allowsInsecure === true) return undefined
  if (secretVariable !== undefined && options.secret === undefined) {
    return `${secretVariable} is set, but TcpTransport.layer reads no variables, so the node would have no secret. ` +
      "Use TcpTransport.layerConfig, pass `secret`, or pass `allowsInsecure` if the secret is for another cluster"
  }
  const location = locate(options.listen)
  if (location === undefined || isLocal(location)) return undefined
  return "any process that reaches it could act as a node. Require a secret (RAFT_TCP_SECRET) or mutual TLS, or set " +
    "RAFT_ALLOWS_INSECURE=true on a trusted network. TcpTransport.layer takes them as `secret` and `allowsInsecure`"
}

const refuse = (address: string, detail: string): Effect.Effect<never, TransportError> =>
  Effect.fail(new TransportError({ reason: new AddressInvalid({ address, detail, isInsecure: true }) }))

const loneClientSecret = "the node's only secret is its client secret (`clientSecret`, RAFT_TCP_CLIENT_SECRET), so " +
  "every client could operate the cluster. Give the nodes a different `secret` (RAFT_TCP_SECRET)"

/** Fails if a node at this address would take every client for an operator. `allowsInsecure` does not permit that. */
export const checkClientSecret = (options: TcpOptions, address: string): Effect.Effect<void, TransportError> =>
  hasLoneClientSecret(options) ? refuse(address, loneClientSecret) : Effect.void

/** Fails if the port would be open by accident. `secretVariable` names the variable that holds a secret, if any. */
export const check = (options: TcpOptions, secretVariable: string | undefined): Effect.Effect<void, TransportError> => {
  const detail = faultOf(options, secretVariable)
  return detail === undefined ? checkClientSecret(options, options.listen) : refuse(options.listen, detail)
}
