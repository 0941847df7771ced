import { assert, it } from "@effect/vitest"
import { NamedTexts } from "../src/internal/commands/NamedTexts.ts"

it("a warning shows the beginning of a text, and texts that begin alike are named once", () => {
  const named = new NamedTexts()
  const beginning = "x".repeat(300)
  assert.strictEqual(named.name(`\n  ${beginning} one`), beginning)
  assert.isFalse(named.isNew(`${beginning} another`))
  assert.isTrue(named.isNew("y"))
})

it("no more than 1,000 texts are named", () => {
  const named = new NamedTexts()
  for (let number = 1; number < 1000; number++) named.name(`SELECT ${number}`)
  assert.isTrue(named.isNew("SELECT 0"))
  named.name("SELECT 1000")
  assert.isFalse(named.isNew("SELECT 0"))
})
