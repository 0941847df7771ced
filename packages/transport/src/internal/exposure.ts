/** Decides whether a node may open its port. */
import { AddressInvalid, TransportError } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import { isLocal, locate } from "../Address.ts"
import { isGuarded, type TcpOptions } from "../TcpOptions.ts"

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

/** Fails if the port would be open by accident. `secretVariable` names the variable that holds a secret, if any. */
export const check = (options: TcpOptions, secretVariable: string | undefined): Effect.Effect<void, TransportError> => {
  const detail = faultOf(options, secretVariable)
  if (detail === undefined) return Effect.void
  const reason = new AddressInvalid({ address: options.listen, detail, isInsecure: true })
  return Effect.fail(new TransportError({ reason }))
}
