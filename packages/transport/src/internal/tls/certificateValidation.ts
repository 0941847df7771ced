/** Why other nodes would refuse the certificate of a node. */
import type { X509Certificate } from "node:crypto"

/**
 * Whether a certificate names a node: by a DNS name among its alternative names or, if it has no alternative names, by
 * its common name. The name must be the same in every letter. OpenSSL ignores case and accepts subdomains, so this
 * compares the name that it finds.
 */
export const isFor = (certificate: X509Certificate, node: string): boolean => {
  if (node.includes("\0")) return false
  const name = certificate.subjectAltName === undefined
    ? certificate.toLegacyObject().subject.CN
    : certificate.checkHost(node, { subject: "never", wildcards: false })
  return name === node
}

export const namesIn = ({ subject, subjectAltName }: X509Certificate): string => subjectAltName ?? subject ?? "nobody"

const isIssuedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)

/** Whether one of the authorities has certified it, perhaps by way of others in the same file. */
const isCertified = (
  certificate: X509Certificate,
  between: ReadonlyArray<X509Certificate>,
  authorities: ReadonlyArray<X509Certificate>
): boolean => {
  if (authorities.some((authority) => isIssuedBy(certificate, authority))) return true
  const next = between.find((each) => isIssuedBy(certificate, each))
  return next !== undefined && isCertified(next, between.filter((each) => each !== next), authorities)
}

/** The names of `serverAuth` and `clientAuth` in certificates that limit their usages. */
const usages = { servers: "1.3.6.1.5.5.7.3.1", clients: "1.3.6.1.5.5.7.3.2" }

export interface Chain {
  /** The certificate of the node, and then those between it and the authority. */
  readonly certificates: ReadonlyArray<X509Certificate>
  readonly authorities: ReadonlyArray<X509Certificate>
  /** Whether a node that dials shows a certificate, too. */
  readonly isMutual: boolean
}

/** Says why other nodes would refuse it at the time `now`; undefined if they would not. A client has no name. */
export const faultOf = (
  { authorities, certificates: [own, ...between], isMutual }: Chain,
  node: string | undefined,
  now: number
): string | undefined => {
  if (own === undefined) return "there is none"
  for (const { subject, validFrom, validTo } of [own, ...between]) {
    const [begin, end] = [Date.parse(validFrom), Date.parse(validTo)]
    if (begin > now) return `the certificate of ${subject} is valid only from ${new Date(begin).toISOString()} on`
    if (end < now) return `the certificate of ${subject} has expired on ${new Date(end).toISOString()}`
  }
  if (node !== undefined && !isFor(own, node)) return `the certificate is for ${namesIn(own)}, and this node is ${node}`
  if (!isCertified(own, between, authorities)) return "the authority of this node has not certified it"
  const allowed = own.keyUsage ?? Object.values(usages)
  if (node !== undefined && !allowed.includes(usages.servers)) return "the certificate is not for servers (serverAuth)"
  return isMutual && !allowed.includes(usages.clients) ? "the certificate is not for clients (clientAuth)" : undefined
}
