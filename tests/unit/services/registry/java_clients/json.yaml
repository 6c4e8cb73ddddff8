json-values:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: '{"type":"object"}'
    response: {id: 391, version: 1, guid: 01fc056e-ed58-c88f-e1c5-07fcd84dd4b7, schemaType: JSON, schema: '{"type":"object"}'}
  - request: GET /schemas/ids/391?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 01fc056e-ed58-c88f-e1c5-07fcd84dd4b7, schemaType: JSON, schema: '{"type":"object"}'}
  - record: value
    json: '{"big": 1180591620717411303424, "rate": 0.1, "text": "é😀\n", "list": [null, true, {}]}'
    java: 00000001877b22626967223a313138303539313632303731373431313330333432342c2272617465223a302e312c2274657874223a22c3a95c75443833445c75444530305c6e222c226c697374223a5b6e756c6c2c747275652c7b7d5d7d
    logctl: 00000001877b22626967223a313138303539313632303731373431313330333432342c2272617465223a302e312c2274657874223a22c3a9f09f98805c6e222c226c697374223a5b6e756c6c2c747275652c7b7d5d7d

json-class:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema1 '{"$schema":"http://json-schema.org/draft-07/schema#","title":"Customer","type":"object","additionalProperties":false,"properties":{"id":{"type":"integer"},"name":{"oneOf":[{"type":"null","title":"Not included"},{"type":"string"}]},"tier":{"oneOf":[{"type":"null","title":"Not included"},{"type":"string","enum":["GOLD","SILVER"]}]},"home":{"oneOf":[{"type":"null","title":"Not included"},{"$ref":"#/definitions/Address"}]},"others":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Address"}}]},"counts":{"oneOf":[{"type":"null","title":"Not included"},{"type":"object","additionalProperties":{"type":"integer"}}]},"score":{"oneOf":[{"type":"null","title":"Not included"},{"type":"number"}]}},"required":["id"],"definitions":{"Address":{"type":"object","additionalProperties":false,"properties":{"city":{"oneOf":[{"type":"null","title":"Not included"},{"type":"string"}]},"zip":{"oneOf":[{"type":"null","title":"Not included"},{"type":"integer"}]}}}}}'
    response: {id: 392, version: 1, guid: fbff6d97-fdd5-9f1a-0b7e-da4ba373c8f8, schemaType: JSON, schema: *schema1}
  - request: GET /schemas/ids/392?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: fbff6d97-fdd5-9f1a-0b7e-da4ba373c8f8, schemaType: JSON, schema: *schema1}
  - record: value
    json: '{"id": 1, "name": null, "tier": "GOLD", "home": {"city": "Oslo", "zip": 1}, "others": [], "counts": {"a": 1}, "score": 1.5}'
    java: 00000001887b226964223a312c226e616d65223a6e756c6c2c2274696572223a22474f4c44222c22686f6d65223a7b2263697479223a224f736c6f222c227a6970223a317d2c226f7468657273223a5b5d2c22636f756e7473223a7b2261223a317d2c2273636f7265223a312e357d
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: JSON, schema: *schema1}
    response: {subject: t-value, version: 1, id: 392, guid: fbff6d97-fdd5-9f1a-0b7e-da4ba373c8f8, schemaType: JSON, schema: *schema1}
  - request: GET /schemas/ids/392?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: fbff6d97-fdd5-9f1a-0b7e-da4ba373c8f8, schemaType: JSON, schema: *schema1}
  - record: value
    json: '{"id": 1, "name": null, "tier": "GOLD", "home": {"city": "Oslo", "zip": 1}, "others": [], "counts": {"a": 1}, "score": 1.5}'
    java: 00000001887b226964223a312c226e616d65223a6e756c6c2c2274696572223a22474f4c44222c22686f6d65223a7b2263697479223a224f736c6f222c227a6970223a317d2c226f7468657273223a5b5d2c22636f756e7473223a7b2261223a317d2c2273636f7265223a312e357d

json-class-draft-4:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema2 '{"$schema":"http://json-schema.org/draft-04/schema#","title":"Tree","type":"object","additionalProperties":false,"properties":{"n":{"type":"integer"},"children":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Tree"}}]}},"required":["n"],"definitions":{"Tree":{"type":"object","additionalProperties":false,"properties":{"n":{"type":"integer"},"children":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Tree"}}]}},"required":["n"]}}}'
    response: {id: 393, version: 1, guid: 00b99329-c261-ac70-e872-45e05aca9583, schemaType: JSON, schema: *schema2}
  - request: GET /schemas/ids/393?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 00b99329-c261-ac70-e872-45e05aca9583, schemaType: JSON, schema: *schema2}
  - record: value
    json: '{"n": 1, "children": [{"n": 2, "children": []}]}'
    java: 00000001897b226e223a312c226368696c6472656e223a5b7b226e223a322c226368696c6472656e223a5b5d7d5d7d

json-class-draft-2019-09:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema3 '{"$schema":"http://json-schema.org/draft/2019-09/schema#","title":"Tree","type":"object","additionalProperties":false,"properties":{"n":{"type":"integer"},"children":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Tree"}}]}},"required":["n"],"definitions":{"Tree":{"type":"object","additionalProperties":false,"properties":{"n":{"type":"integer"},"children":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Tree"}}]}},"required":["n"]}}}'
    response: {id: 394, version: 1, guid: 5310da2c-95a0-6b52-b0e1-841c2eb394b6, schemaType: JSON, schema: *schema3}
  - request: GET /schemas/ids/394?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 5310da2c-95a0-6b52-b0e1-841c2eb394b6, schemaType: JSON, schema: *schema3}
  - record: value
    json: '{"n": 1, "children": [{"n": 2, "children": []}]}'
    java: 000000018a7b226e223a312c226368696c6472656e223a5b7b226e223a322c226368696c6472656e223a5b5d7d5d7d

json-class-draft-2020-12:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema4 '{"$schema":"http://json-schema.org/draft/2020-12/schema#","title":"Tree","type":"object","additionalProperties":false,"properties":{"n":{"type":"integer"},"children":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Tree"}}]}},"required":["n"],"definitions":{"Tree":{"type":"object","additionalProperties":false,"properties":{"n":{"type":"integer"},"children":{"oneOf":[{"type":"null","title":"Not included"},{"type":"array","items":{"$ref":"#/definitions/Tree"}}]}},"required":["n"]}}}'
    response: {id: 395, version: 1, guid: 86a81632-70db-2f0e-03ac-616ece01e100, schemaType: JSON, schema: *schema4}
  - request: GET /schemas/ids/395?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 86a81632-70db-2f0e-03ac-616ece01e100, schemaType: JSON, schema: *schema4}
  - record: value
    json: '{"n": 1, "children": [{"n": 2, "children": []}]}'
    java: 000000018b7b226e223a312c226368696c6472656e223a5b7b226e223a322c226368696c6472656e223a5b5d7d5d7d

json-class-with-subtypes:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema5 '{"$schema":"http://json-schema.org/draft-07/schema#","title":"Bill","type":"object","additionalProperties":false,"properties":{"payment":{"oneOf":[{"type":"null","title":"Not included"},{"oneOf":[{"$ref":"#/definitions/Card"},{"$ref":"#/definitions/Cash"}]}]}},"definitions":{"Card":{"type":"object","additionalProperties":false,"properties":{"kind":{"type":"string","enum":["card"],"default":"card"},"number":{"oneOf":[{"type":"null","title":"Not included"},{"type":"string"}]}},"title":"card","required":["kind"]},"Cash":{"type":"object","additionalProperties":false,"properties":{"kind":{"type":"string","enum":["cash"],"default":"cash"},"amount":{"oneOf":[{"type":"null","title":"Not included"},{"type":"number"}]}},"title":"cash","required":["kind"]}}}'
    response: {id: 396, version: 1, guid: 86a1fbd2-bfe0-a8f8-3b63-ff5c8e3b0558, schemaType: JSON, schema: *schema5}
  - request: GET /schemas/ids/396?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 86a1fbd2-bfe0-a8f8-3b63-ff5c8e3b0558, schemaType: JSON, schema: *schema5}
  - record: value
    json: '{"payment": {"kind": "cash", "amount": 19.9}}'
    java: 000000018c7b227061796d656e74223a7b226b696e64223a2263617368222c22616d6f756e74223a31392e397d7d

json-primitive-keys:
  steps:
  - request: POST /subjects/t-key/versions?normalize=false
    body:
      schemaType: JSON
      schema: '{"type":"string"}'
    response: {id: 397, version: 1, guid: 2809284b-6e54-d0d3-4017-715ffe5636bd, schemaType: JSON, schema: '{"type":"string"}'}
  - request: GET /schemas/ids/397?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 2809284b-6e54-d0d3-4017-715ffe5636bd, schemaType: JSON, schema: '{"type":"string"}'}
  - record: key
    json: '"alice"'
    java: 000000018d22616c69636522
  - request: POST /subjects/numbers-key/versions?normalize=false
    body:
      schemaType: JSON
      schema: '{"type":"integer"}'
    response: {id: 398, version: 1, guid: 987434f4-26a7-002f-c014-06e2ac533c03, schemaType: JSON, schema: '{"type":"integer"}'}
  - request: GET /schemas/ids/398?fetchMaxId=false&subject=numbers-key
    response: {subject: numbers-key, version: 1, guid: 987434f4-26a7-002f-c014-06e2ac533c03, schemaType: JSON, schema: '{"type":"integer"}'}
  - record: key
    json: '5'
    java: 000000018e35

json-subject-strategies:
  steps:
  - request: POST /subjects/Order/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema6 '{"title":"Order","type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}},"additionalProperties":false}'
    response: {id: 399, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/399?fetchMaxId=false&subject=t-value
    response: {subject: Order, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000018f7b226964223a372c226e6f7465223a2261227d
  - request: POST /subjects/t-Order/versions?normalize=false
    body: {schemaType: JSON, schema: *schema6}
    response: {id: 399, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/399?fetchMaxId=false&subject=t-value
    response: {subject: Order, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000018f7b226964223a372c226e6f7465223a2261227d

json-lookup-of-another-spelling:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: |-
        {
         "title": "Order",
         "type": "object",
         "properties": {
          "id": {
           "type": "integer"
          },
          "note": {
           "type": "string"
          }
         },
         "additionalProperties": false
        }
      schemaType: JSON
    response: {id: 400, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: JSON, schema: *schema6}
    response: {subject: t-value, version: 1, id: 400, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/400?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001907b226964223a372c226e6f7465223a2261227d

json-order-of-keys:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema7 '{"additionalProperties":false,"properties":{"id":{"type":"integer"},"note":{"type":"string"}},"type":"object","title":"Order"}'
      schemaType: JSON
    response: {id: 401, version: 1, guid: 91e18247-f40f-4a24-50c7-9dffb8876cce, schemaType: JSON, schema: *schema7}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: JSON, schema: *schema6}
    response: {id: 402, version: 2, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/402?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001927b226964223a372c226e6f7465223a2261227d

json-normalize:
  steps:
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schema: *schema7, schemaType: JSON}
    response:
      id: 403
      version: 1
      guid: 66a472ea-f71f-7c90-9663-95b72f46f81e
      schemaType: JSON
      schema: &schema8 '{"additionalProperties":false,"properties":{"id":{"type":"integer"},"note":{"type":"string"}},"title":"Order","type":"object"}'
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: JSON, schema: *schema6}
    response: {subject: t-value, version: 1, id: 403, guid: 66a472ea-f71f-7c90-9663-95b72f46f81e, schemaType: JSON, schema: *schema8}
  - request: GET /schemas/ids/403?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 66a472ea-f71f-7c90-9663-95b72f46f81e, schemaType: JSON, schema: *schema8}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001937b226964223a372c226e6f7465223a2261227d

json-reference:
  steps:
  - request: POST /subjects/order/versions
    body: {schema: *schema6, schemaType: JSON}
    response: {id: 404, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      references:
      - {name: order.json, subject: order, version: 1}
      schema: &schema9 '{"type":"object","properties":{"order":{"$ref":"order.json"}}}'
    response: {id: 405, version: 1, guid: 2f3badcb-80b3-593d-432f-8376dcde3cdd, schemaType: JSON, references: [{name: order.json, subject: order, version: 1}], schema: *schema9}
  - request: GET /subjects/order/versions/1?deleted=true
    response: {subject: order, version: 1, id: 404, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/405?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 2f3badcb-80b3-593d-432f-8376dcde3cdd, schemaType: JSON, schema: *schema9, references: [{name: order.json, subject: order, version: 1}]}
  - record: value
    json: '{"order": {"id": 7, "note": "a"}}'
    java: 00000001957b226f72646572223a7b226964223a372c226e6f7465223a2261227d7d

json-one-of-references-latest-version:
  steps:
  - request: POST /subjects/order/versions
    body: {schema: *schema6, schemaType: JSON}
    response: {id: 406, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema10 '{"oneOf":[{"$ref":"order.json"},{"type":"string"}]}'
      schemaType: JSON
      references:
      - {name: order.json, subject: order, version: 1}
    response: {id: 407, version: 1, guid: 9fcb810a-e025-438e-9b60-045aa88ffc7a, schemaType: JSON, references: [{name: order.json, subject: order, version: 1}], schema: *schema10}
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 407, guid: 9fcb810a-e025-438e-9b60-045aa88ffc7a, schemaType: JSON, references: [{name: order.json, subject: order, version: 1}], schema: *schema10}
  - request: GET /subjects/order/versions/1?deleted=true
    response: {subject: order, version: 1, id: 406, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/407?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 9fcb810a-e025-438e-9b60-045aa88ffc7a, schemaType: JSON, schema: *schema10, references: [{name: order.json, subject: order, version: 1}]}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001977b226964223a372c226e6f7465223a2261227d

json-evolution:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: JSON, schema: *schema6}
    response: {id: 408, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/408?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001987b226964223a372c226e6f7465223a2261227d
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema11 '{"title":"Order","type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"},"rush":{"type":"boolean"}},"additionalProperties":false}'
    response: {id: 409, version: 2, guid: 7a3ac66b-8593-53fd-c24e-7101d499b190, schemaType: JSON, schema: *schema11}
  - request: GET /schemas/ids/409?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 7a3ac66b-8593-53fd-c24e-7101d499b190, schemaType: JSON, schema: *schema11}
  - record: value
    json: '{"id": 7, "note": "a", "rush": true}'
    java: 00000001997b226964223a372c226e6f7465223a2261222c2272757368223a747275657d
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: '{"title":"Order","type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}},"additionalProperties":false,"required":["id"]}'
    response: {error_code: 40901}

json-id-in-header:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: JSON, schema: *schema6}
    response: {id: 410, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/guids/e6284590-2977-6a03-5645-fdd96d44f3c9
    response: {guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/guids/e6284590-2977-6a03-5645-fdd96d44f3c9/ids
    client: logctl
    response:
    - context: .
      id: 410
  - request: GET /schemas/ids/410
    client: logctl
    response: {subject: t-value, version: 1, guid: e6284590-2977-6a03-5645-fdd96d44f3c9, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 7b226964223a372c226e6f7465223a2261227d
    header: 01e628459029776a035645fdd96d44f3c9
