/** Decides which certificates may administer a cluster, and which an application may use. */
import type { X509Certificate } from "node:crypto"
import { isFor, isForServers } from "./certificateValidation.ts"

/** The name of an operator's certificate. */
const operator = "operator"

/**
 * Whether the certificate is an operator's or a member's. With automatic membership (`acceptsHost`), a node asks to be
 * added before any member knows its name, so every certificate that a node can use counts as a member's.
 */
export const mayOperate = (
  certificate: X509Certificate,
  members: ReadonlyArray<string>,
  acceptsHost = false
): boolean =>
  isFor(certificate, operator) ||
  (isForServers(certificate) && (acceptsHost || members.some((id) => isFor(certificate, id))))

/** Whether a node could use the certificate, although it was issued for neither a member nor an operator. */
export const isUnlimited = (
  certificate: X509Certificate,
  members: ReadonlyArray<string>,
  acceptsHost = false
): boolean =>
  isForServers(certificate) && !isFor(certificate, operator) &&
  !members.some((id) => isFor(certificate, id, acceptsHost))
