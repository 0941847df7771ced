import { assert, it } from "@effect/vitest"
import { X509Certificate } from "node:crypto"
import { isUnlimited, mayOperate } from "../../../src/internal/tls/certificateRights.ts"
import { Authority } from "../../Certificates.ts"

const authority = new Authority("cluster")

it.each([
  { name: "operator", isClientOnly: true, manual: true, automatic: true },
  { name: "n1", isClientOnly: false, manual: true, automatic: true },
  { name: "n1", isClientOnly: true, manual: false, automatic: false },
  { name: "app-0", isClientOnly: false, manual: false, automatic: true },
  { name: "app-1", isClientOnly: false, manual: false, automatic: true },
  { name: "app-1", isClientOnly: true, manual: false, automatic: false }
])(
  "a certificate for $name (only clientAuth: $isClientOnly) may operate: $manual, with automatic membership: $automatic",
  ({ automatic, isClientOnly, manual, name }) => {
    const { certificate } = authority.issue({ name, ...isClientOnly && { usages: ["clientAuth"] } })
    const rights = [false, true].map((acceptsHost) =>
      mayOperate(new X509Certificate(certificate), ["n1", "app-0-5f3a9c20"], acceptsHost)
    )
    assert.deepStrictEqual(rights, [manual, automatic])
  }
)

it("a certificate for a member's pod is a member's only with automatic membership", () => {
  const certificate = new X509Certificate(authority.issue({ name: "app-0" }).certificate)
  assert.isTrue(isUnlimited(certificate, ["app-0-5f3a9c20"], false))
  assert.isFalse(isUnlimited(certificate, ["app-0-5f3a9c20"], true))
  assert.isTrue(isUnlimited(certificate, ["app-1-5f3a9c20"], true))
})
