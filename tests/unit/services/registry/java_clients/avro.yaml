avro-scalars:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema1 '{"type":"record","name":"Scalars","namespace":"shop","fields":[{"name":"n","type":"null"},{"name":"b","type":"boolean"},{"name":"i","type":"int"},{"name":"l","type":"long"},{"name":"f","type":"float"},{"name":"d","type":"double"},{"name":"s","type":"string"},{"name":"y","type":"bytes"},{"name":"x","type":{"type":"fixed","name":"Two","size":2}},{"name":"e","type":{"type":"enum","name":"Tier","symbols":["GOLD","SILVER"],"default":"GOLD"}}]}'
    response: {id: 267, version: 1, guid: 4a164019-9f9c-ed17-3b4a-dc9dd7cafadf, schemaType: AVRO, schema: *schema1}
  - request: GET /schemas/ids/267?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 4a164019-9f9c-ed17-3b4a-dc9dd7cafadf, schemaType: AVRO, schema: *schema1}
  - record: value
    json: '{"n": null, "b": true, "i": -2147483648, "l": 9223372036854775807, "f": 0.1, "d": -1.5e+300, "s": "é😀\n", "y": "AP8=", "x": "YWI=", "e": "SILVER"}'
    java: 000000010b01ffffffff0ffeffffffffffffffff01cdcccc3d355800662deb41fe0ec3a9f09f98800a0400ff616202

avro-not-finite:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema2 '{"type":"record","name":"Edges","namespace":"shop","fields":[{"name":"f","type":"float"},{"name":"d","type":"double"},{"name":"z","type":"double"}]}'
    response: {id: 268, version: 1, guid: ca041236-cc87-9879-b069-89358eae2cf4, schemaType: AVRO, schema: *schema2}
  - request: GET /schemas/ids/268?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: ca041236-cc87-9879-b069-89358eae2cf4, schemaType: AVRO, schema: *schema2}
  - record: value
    json: '{"f": "Infinity", "d": "-Infinity", "z": -0.0}'
    java: 000000010c0000807f000000000000f0ff0000000000000080

avro-maps-and-arrays:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema3 '{"type":"record","name":"Bag","namespace":"shop","fields":[{"name":"m","type":{"type":"map","values":{"type":"array","items":"int"}}},{"name":"a","type":{"type":"array","items":{"type":"map","values":"string"}}},{"name":"none","type":{"type":"map","values":"long"}}]}'
    response: {id: 269, version: 1, guid: 1e9466c5-4b06-012b-47d5-f5f53fa605db, schemaType: AVRO, schema: *schema3}
  - request: GET /schemas/ids/269?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 1e9466c5-4b06-012b-47d5-f5f53fa605db, schemaType: AVRO, schema: *schema3}
  - record: value
    json: '{"m": {"x": [1, 2], "b": [], "": [3]}, "a": [{"k": "v"}, {}], "none": {}}'
    java: 000000010d0602620000020600027804020400000402026b027600000000
    logctl: 000000010d0602780402040002620000020600000402026b027600000000

avro-unions:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema4 '{"type":"record","name":"Unions","namespace":"shop","fields":[{"name":"o","type":["null","string"]},{"name":"n","type":["int","long"]},{"name":"r","type":[{"type":"record","name":"Card","fields":[{"name":"n","type":"int"}]},{"type":"record","name":"Cash","fields":[{"name":"n","type":"int"}]}]},{"name":"t","type":["string","bytes"]}]}'
    response: {id: 270, version: 1, guid: f4980a52-9650-63fc-d76c-17ffed787766, schemaType: AVRO, schema: *schema4}
  - request: GET /schemas/ids/270?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: f4980a52-9650-63fc-d76c-17ffed787766, schemaType: AVRO, schema: *schema4}
  - record: value
    json: '{"o": null, "n": 1, "r": {"n": 1}, "t": "a"}'
    java: 000000010e0000020002000261
  - record: value
    json: '{"o": "x", "n": {"long": 1}, "r": {"shop.Cash": {"n": 1}}, "t": {"bytes": "YQ=="}}'
    java: 000000010e02027802020202020261

avro-recursive:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema5 '{"type":"record","name":"Node","namespace":"shop","fields":[{"name":"n","type":"int"},{"name":"next","type":["null","Node"]}]}'
    response: {id: 271, version: 1, guid: d42595a9-1468-fae2-c7fa-72a718d2ac16, schemaType: AVRO, schema: *schema5}
  - request: GET /schemas/ids/271?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d42595a9-1468-fae2-c7fa-72a718d2ac16, schemaType: AVRO, schema: *schema5}
  - record: value
    json: '{"n": 1, "next": {"n": 2, "next": null}}'
    java: 000000010f02020400

avro-dates-and-times:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema6 '{"type":"record","name":"Times","namespace":"shop","fields":[{"name":"day","type":{"type":"int","logicalType":"date"}},{"name":"tm","type":{"type":"int","logicalType":"time-millis"}},{"name":"tu","type":{"type":"long","logicalType":"time-micros"}},{"name":"sm","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"su","type":{"type":"long","logicalType":"timestamp-micros"}},{"name":"lm","type":{"type":"long","logicalType":"local-timestamp-millis"}},{"name":"lu","type":{"type":"long","logicalType":"local-timestamp-micros"}}]}'
    response: {id: 272, version: 1, guid: 0513f005-8c47-b9e4-2362-86bde436eb9d, schemaType: AVRO, schema: *schema6}
  - request: GET /schemas/ids/272?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0513f005-8c47-b9e4-2362-86bde436eb9d, schemaType: AVRO, schema: *schema6}
  - record: value
    json: '{"day": "2026-01-31", "tm": "12:00:00.250000", "tu": "12:00:00.000001", "sm": "2026-01-31T12:00:00.250000+00:00", "su": "2026-01-31T12:00:00.000001+00:00", "lm": "2026-01-31T12:00:00", "lu": "1969-12-31T23:59:59.999999"}'
    java: 000000011088c002f4bb992982c0ddeec102f4fbe4be826782c0c9c4baeba40680f8e4be826701

avro-class-dates-and-times:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema6}
    response: {id: 273, version: 1, guid: 0513f005-8c47-b9e4-2362-86bde436eb9d, schemaType: AVRO, schema: *schema6}
  - request: GET /schemas/ids/273?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0513f005-8c47-b9e4-2362-86bde436eb9d, schemaType: AVRO, schema: *schema6}
  - record: value
    json: '{"day": "2026-01-31", "tm": "12:00:00.250000", "tu": "12:00:00.000001", "sm": "2026-01-31T12:00:00.250000+00:00", "su": "2026-01-31T12:00:00.000001+00:00", "lm": "2026-01-31T12:00:00", "lu": "1969-12-31T23:59:59.999999"}'
    java: 000000011188c002f4bb992982c0ddeec102f4fbe4be826782c0c9c4baeba40680f8e4be826701

avro-nanoseconds:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema7 '{"type":"record","name":"Nanos","namespace":"shop","fields":[{"name":"s","type":{"type":"long","logicalType":"timestamp-nanos"}},{"name":"l","type":{"type":"long","logicalType":"local-timestamp-nanos"}}]}'
    response: {id: 274, version: 1, guid: 5cbd3b91-b218-b39d-be90-6a1a0d2e4771, schemaType: AVRO, schema: *schema7}
  - request: GET /schemas/ids/274?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 5cbd3b91-b218-b39d-be90-6a1a0d2e4771, schemaType: AVRO, schema: *schema7}
  - record: value
    json: '{"s": 1769860800000000001, "l": 1769860800000000000}'
    java: 000000011282809cdea7c1e78f3180809cdea7c1e78f31

avro-decimals:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema8 '{"type":"record","name":"Sums","namespace":"shop","fields":[{"name":"b","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},{"name":"f","type":{"type":"fixed","name":"Four","size":4,"logicalType":"decimal","precision":9,"scale":3}},{"name":"z","type":{"type":"bytes","logicalType":"decimal","precision":4}},{"name":"o","type":["null",{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}]}]}'
    response: {id: 275, version: 1, guid: 1c5b8090-efbf-9a6b-3d59-109759f5bc56, schemaType: AVRO, schema: *schema8}
  - request: GET /schemas/ids/275?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 1c5b8090-efbf-9a6b-3d59-109759f5bc56, schemaType: AVRO, schema: *schema8}
  - record: value
    json: '{"b": "19.90", "f": "-0.001", "z": "128", "o": "0.00"}'
    java: 00000001130407c6ffffffff040080020200

avro-uuid-duration-big-decimal:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema9 '{"type":"record","name":"Rare","namespace":"shop","fields":[{"name":"u","type":{"type":"string","logicalType":"uuid"}},{"name":"f","type":{"type":"fixed","name":"Id","size":16,"logicalType":"uuid"}},{"name":"d","type":{"type":"fixed","name":"Span","size":12,"logicalType":"duration"}},{"name":"b","type":{"type":"bytes","logicalType":"big-decimal"}}]}'
    response: {id: 276, version: 1, guid: 57d19beb-f2c5-39b5-60ff-a42905d516b2, schemaType: AVRO, schema: *schema9}
  - request: GET /schemas/ids/276?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 57d19beb-f2c5-39b5-60ff-a42905d516b2, schemaType: AVRO, schema: *schema9}
  - record: value
    json: '{"u": "123e4567-e89b-12d3-a456-426614174000", "f": "MDEyMzQ1Njc4OWFiY2RlZg==", "d": "AQAAAAIAAAADAAAA", "b": "BAfGBA=="}'
    java: 00000001144831323365343536372d653839622d313264332d613435362d34323636313431373430303030313233343536373839616263646566010000000200000003000000080407c604

avro-values-outside-their-logical-type:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema10 '{"type":"record","name":"Loose","namespace":"shop","fields":[{"name":"u","type":{"type":"string","logicalType":"uuid"}},{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":2,"scale":1}}]}'
    response: {id: 277, version: 1, guid: e3ebb530-0c77-de81-94b8-88bbec709832, schemaType: AVRO, schema: *schema10}
  - request: GET /schemas/ids/277?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: e3ebb530-0c77-de81-94b8-88bbec709832, schemaType: AVRO, schema: *schema10}
  - record: value
    json: '{"u": "", "d": "199.0"}'
    java: 0000000115000407c6
    logctl: null

avro-primitive-keys:
  steps:
  - request: POST /subjects/string-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"string"'
    response: {id: 278, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: GET /schemas/ids/278?fetchMaxId=false&subject=string-key
    response: {subject: string-key, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - record: key
    json: '"alice"'
    java: 00000001160a616c696365
  - request: POST /subjects/long-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"long"'
    response: {id: 279, version: 1, guid: e1dd9a1e-f98b-451b-5369-0370b393966b, schemaType: AVRO, schema: '"long"'}
  - request: GET /schemas/ids/279?fetchMaxId=false&subject=long-key
    response: {subject: long-key, version: 1, guid: e1dd9a1e-f98b-451b-5369-0370b393966b, schemaType: AVRO, schema: '"long"'}
  - record: key
    json: '-5'
    java: 000000011709
  - request: POST /subjects/int-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"int"'
    response: {id: 280, version: 1, guid: ef524ea1-b91e-7317-3d93-8ade36c1db32, schemaType: AVRO, schema: '"int"'}
  - request: GET /schemas/ids/280?fetchMaxId=false&subject=int-key
    response: {subject: int-key, version: 1, guid: ef524ea1-b91e-7317-3d93-8ade36c1db32, schemaType: AVRO, schema: '"int"'}
  - record: key
    json: '0'
    java: 000000011800
  - request: POST /subjects/boolean-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"boolean"'
    response: {id: 281, version: 1, guid: 01f692b3-0d4a-1c8a-3e60-0b1440637f8f, schemaType: AVRO, schema: '"boolean"'}
  - request: GET /schemas/ids/281?fetchMaxId=false&subject=boolean-key
    response: {subject: boolean-key, version: 1, guid: 01f692b3-0d4a-1c8a-3e60-0b1440637f8f, schemaType: AVRO, schema: '"boolean"'}
  - record: key
    json: 'true'
    java: 000000011901
  - request: POST /subjects/float-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"float"'
    response: {id: 282, version: 1, guid: 50a6b9db-85da-367a-6d2d-f400a41758a6, schemaType: AVRO, schema: '"float"'}
  - request: GET /schemas/ids/282?fetchMaxId=false&subject=float-key
    response: {subject: float-key, version: 1, guid: 50a6b9db-85da-367a-6d2d-f400a41758a6, schemaType: AVRO, schema: '"float"'}
  - record: key
    json: '1.5'
    java: 000000011a0000c03f
  - request: POST /subjects/double-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"double"'
    response: {id: 283, version: 1, guid: bfc71a62-f38b-99d6-a936-90deeb4b3af6, schemaType: AVRO, schema: '"double"'}
  - request: GET /schemas/ids/283?fetchMaxId=false&subject=double-key
    response: {subject: double-key, version: 1, guid: bfc71a62-f38b-99d6-a936-90deeb4b3af6, schemaType: AVRO, schema: '"double"'}
  - record: key
    json: '0.1'
    java: 000000011b9a9999999999b93f
  - request: POST /subjects/bytes-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"bytes"'
    response: {id: 284, version: 1, guid: b462f06c-b909-be57-c850-08867784cde6, schemaType: AVRO, schema: '"bytes"'}
  - request: GET /schemas/ids/284?fetchMaxId=false&subject=bytes-key
    response: {subject: bytes-key, version: 1, guid: b462f06c-b909-be57-c850-08867784cde6, schemaType: AVRO, schema: '"bytes"'}
  - record: key
    json: '"AP8="'
    java: 000000011c00ff

avro-empty-payloads:
  steps:
  - request: POST /subjects/bytes-value/versions?normalize=false
    body: {schemaType: AVRO, schema: '"bytes"'}
    response: {id: 285, version: 1, guid: b462f06c-b909-be57-c850-08867784cde6, schemaType: AVRO, schema: '"bytes"'}
  - request: GET /schemas/ids/285?fetchMaxId=false&subject=bytes-value
    response: {subject: bytes-value, version: 1, guid: b462f06c-b909-be57-c850-08867784cde6, schemaType: AVRO, schema: '"bytes"'}
  - record: value
    json: '""'
    java: 000000011d
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema11 '{"type":"record","name":"Ping","namespace":"shop","fields":[]}'
    response: {id: 286, version: 1, guid: e11b9414-7734-65f2-7442-ddc671d620a1, schemaType: AVRO, schema: *schema11}
  - request: GET /schemas/ids/286?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: e11b9414-7734-65f2-7442-ddc671d620a1, schemaType: AVRO, schema: *schema11}
  - record: value
    json: '{}'
    java: 000000011e

avro-array-enum-and-map-at-the-top:
  steps:
  - request: POST /subjects/array-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema12 '{"type":"array","items":"string"}'
    response: {id: 287, version: 1, guid: 95d849ab-d4f4-9d40-e0ef-e5d1dd9dab63, schemaType: AVRO, schema: *schema12}
  - request: GET /schemas/ids/287?fetchMaxId=false&subject=array-value
    response: {subject: array-value, version: 1, guid: 95d849ab-d4f4-9d40-e0ef-e5d1dd9dab63, schemaType: AVRO, schema: *schema12}
  - record: value
    json: '["a"]'
    java: 000000011f02026100
  - request: POST /subjects/enum-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema13 '{"type":"enum","name":"Tier","symbols":["A","B"]}'
    response: {id: 288, version: 1, guid: 0ba8a8cc-0d0b-8e3d-bee6-41afb0e9bc14, schemaType: AVRO, schema: *schema13}
  - request: GET /schemas/ids/288?fetchMaxId=false&subject=enum-value
    response: {subject: enum-value, version: 1, guid: 0ba8a8cc-0d0b-8e3d-bee6-41afb0e9bc14, schemaType: AVRO, schema: *schema13}
  - record: value
    json: '"B"'
    java: '000000012002'
  - request: POST /subjects/map-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '{"type":"map","values":"int"}'
    response: {id: 289, version: 1, guid: 2ddde1d4-0f0f-4876-a58c-462ab19c796a, schemaType: AVRO, schema: '{"type":"map","values":"int"}'}
  - request: GET /schemas/ids/289?fetchMaxId=false&subject=map-value
    response: {subject: map-value, version: 1, guid: 2ddde1d4-0f0f-4876-a58c-462ab19c796a, schemaType: AVRO, schema: '{"type":"map","values":"int"}'}
  - record: value
    json: '{"a": 1}'
    java: '00000001210202610200'

avro-primitive-registered-as-object:
  steps:
  - request: POST /subjects/t-key/versions
    body:
      schema: '{"type":"string"}'
    response: {id: 290, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: POST /subjects/t-key?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: '"string"'}
    response: {subject: t-key, version: 1, id: 290, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: GET /schemas/ids/290?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - record: key
    json: '"alice"'
    java: 00000001220a616c696365

avro-record-key-and-value:
  steps:
  - request: POST /subjects/t-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema14 '{"type":"record","name":"Key","namespace":"shop","fields":[{"name":"id","type":"long"}]}'
    response: {id: 291, version: 1, guid: 11aee9e4-1b74-001b-7134-872264cffc55, schemaType: AVRO, schema: *schema14}
  - request: GET /schemas/ids/291?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 11aee9e4-1b74-001b-7134-872264cffc55, schemaType: AVRO, schema: *schema14}
  - record: key
    json: '{"id": 7}'
    java: 00000001230e
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema15 '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}]}'
    response: {id: 292, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/292?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001240e0261

avro-record-name-strategy:
  steps:
  - request: POST /subjects/shop.Order/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 293, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/293?fetchMaxId=false&subject=t-value
    response: {subject: shop.Order, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001250e0261
  - request: POST /subjects/shop.Refund/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema16 '{"type":"record","name":"Refund","namespace":"shop","fields":[{"name":"id","type":"long"}]}'
    response: {id: 294, version: 1, guid: dcbd0f42-474c-4cea-c91b-709d4507a90b, schemaType: AVRO, schema: *schema16}
  - request: GET /schemas/ids/294?fetchMaxId=false&subject=t-value
    response: {subject: shop.Refund, version: 1, guid: dcbd0f42-474c-4cea-c91b-709d4507a90b, schemaType: AVRO, schema: *schema16}
  - record: value
    json: '{"id": 7}'
    java: 00000001260e

avro-topic-record-name-strategy:
  steps:
  - request: POST /subjects/t-shop.Order/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 295, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/295?fetchMaxId=false&subject=t-value
    response: {subject: t-shop.Order, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001270e0261
  - request: POST /subjects/t-shop.Order?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {subject: t-shop.Order, version: 1, id: 295, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/295?fetchMaxId=false&subject=t-value
    response: {subject: t-shop.Order, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001270e0261

avro-lookup-of-another-spelling:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: |-
        {
          "name": "shop.Order",
          "fields": [
            {"type": {"type": "long"}, "name": "id"},
            {"name": "note", "type": "string"}
          ],
          "type": "record"
        }
    response: {id: 296, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {subject: t-value, version: 1, id: 296, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/296?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001280e0261
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 296, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/296?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001280e0261

avro-lookup-fails:
  steps:
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {error_code: 40401}
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema17 '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"},{"name":"rush","type":"boolean","default":false}]}'
    response: {id: 297, version: 1, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {error_code: 40403}

avro-evolution:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 298, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/298?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000012a0e0261
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema17}
    response: {id: 299, version: 2, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - request: GET /schemas/ids/299?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - record: value
    json: '{"id": 7, "note": "a", "rush": true}'
    java: 000000012b0e026101
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000012a0e0261
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"string"}]}'
    response: {error_code: 40901}

avro-latest-version:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema15}
    response: {id: 300, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: POST /subjects/t-value/versions
    body: {schema: *schema17}
    response: {id: 301, version: 2, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 2, id: 301, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - request: GET /schemas/ids/301?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - record: value
    json: '{"id": 7, "note": "a", "rush": true}'
    java: 000000012d0e026101

avro-normalize:
  steps:
  - request: POST /subjects/t-value/versions?normalize=true
    body:
      schema: &schema19 '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}],"z":"1","a":"2"}'
    response:
      id: 302
      version: 1
      guid: 62c19631-ecc8-8f03-8364-d5d683a02de5
      schemaType: AVRO
      schema: &schema18 '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}],"a":"2","z":"1"}'
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: AVRO, schema: *schema18}
    response: {subject: t-value, version: 1, id: 302, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - request: GET /schemas/ids/302?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000012e0e0261
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schemaType: AVRO, schema: *schema19}
    response: {id: 302, version: 1, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - request: GET /schemas/ids/302?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000012e0e0261

avro-order-of-properties:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema19}
    response: {id: 303, version: 1, guid: 78bf98e5-86a7-1976-2013-99d15c65566e, schemaType: AVRO, schema: *schema19}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema18}
    response: {id: 303, version: 1, guid: 78bf98e5-86a7-1976-2013-99d15c65566e, schemaType: AVRO, schema: *schema19}
  - request: GET /schemas/ids/303?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 78bf98e5-86a7-1976-2013-99d15c65566e, schemaType: AVRO, schema: *schema19}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 000000012f0e0261

avro-normalize-in-the-config:
  steps:
  - request: PUT /config/t-value
    body: {normalize: true}
    response: {normalize: true}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema19}
    response: {id: 304, version: 1, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - request: GET /schemas/ids/304?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001300e0261
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema18}
    response: {subject: t-value, version: 1, id: 304, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - request: GET /schemas/ids/304?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 62c19631-ecc8-8f03-8364-d5d683a02de5, schemaType: AVRO, schema: *schema18}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001300e0261

avro-changed-doc-and-default:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema17}
    response: {id: 305, version: 1, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - request: GET /schemas/ids/305?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 4c9bd5ab-c02d-d66a-5c96-4e0f61ee772c, schemaType: AVRO, schema: *schema17}
  - record: value
    json: '{"id": 7, "note": "a", "rush": true}'
    java: 00000001310e026101
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema20 '{"type":"record","name":"Order","namespace":"shop","doc":"An order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"},{"name":"rush","type":"boolean","default":false}]}'
    response: {id: 306, version: 2, guid: f0314fd9-1ed4-7ff8-759c-3e754ff4a662, schemaType: AVRO, schema: *schema20}
  - request: GET /schemas/ids/306?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: f0314fd9-1ed4-7ff8-759c-3e754ff4a662, schemaType: AVRO, schema: *schema20}
  - record: value
    json: '{"id": 7, "note": "a", "rush": true}'
    java: 00000001320e026101
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema21 '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"},{"name":"rush","type":"boolean","default":true}]}'
    response: {id: 307, version: 3, guid: 080efcf0-3343-dde1-9546-87b3d71ec7cc, schemaType: AVRO, schema: *schema21}
  - request: GET /schemas/ids/307?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 3, guid: 080efcf0-3343-dde1-9546-87b3d71ec7cc, schemaType: AVRO, schema: *schema21}
  - record: value
    json: '{"id": 7, "note": "a", "rush": true}'
    java: 00000001330e026101

avro-latest-with-metadata:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema15, metadata: {properties: {major: '1'}}}
    response: {id: 308, version: 1, guid: 1c73af4f-e7f9-8764-becf-4afb9adba9b6, schemaType: AVRO, metadata: {properties: {major: '1'}}, schema: *schema15}
  - request: POST /subjects/t-value/versions
    body: {schema: *schema17, metadata: {properties: {major: '2'}}}
    response: {id: 309, version: 2, guid: 41d9d902-3b5e-735f-8656-09046de5e8a2, schemaType: AVRO, metadata: {properties: {major: '2'}}, schema: *schema17}
  - request: GET /subjects/t-value/metadata?key=major&value=1&deleted=true
    response: {subject: t-value, version: 1, id: 308, guid: 1c73af4f-e7f9-8764-becf-4afb9adba9b6, schemaType: AVRO, metadata: {properties: {major: '1'}}, schema: *schema15}
  - request: GET /schemas/ids/308?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 1c73af4f-e7f9-8764-becf-4afb9adba9b6, schemaType: AVRO, schema: *schema15, metadata: {properties: {major: '1'}}}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001340e0261

avro-schema-with-metadata-is-found-without:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema15, metadata: {properties: {owner: shop}}}
    response: {id: 310, version: 1, guid: 7f49f677-21c8-03f1-e9dd-f2b25f1deb6c, schemaType: AVRO, metadata: {properties: {owner: shop}}, schema: *schema15}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 310, version: 1, guid: 7f49f677-21c8-03f1-e9dd-f2b25f1deb6c, schemaType: AVRO, metadata: {properties: {owner: shop}}, schema: *schema15}
  - request: GET /schemas/ids/310?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 7f49f677-21c8-03f1-e9dd-f2b25f1deb6c, schemaType: AVRO, schema: *schema15, metadata: {properties: {owner: shop}}}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001360e0261
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {subject: t-value, version: 1, id: 310, guid: 7f49f677-21c8-03f1-e9dd-f2b25f1deb6c, schemaType: AVRO, metadata: {properties: {owner: shop}}, schema: *schema15}
  - request: GET /schemas/ids/310?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 7f49f677-21c8-03f1-e9dd-f2b25f1deb6c, schemaType: AVRO, schema: *schema15, metadata: {properties: {owner: shop}}}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001360e0261

avro-schema-id-in-the-settings:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema15}
    response: {id: 311, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/311?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001370e0261

avro-after-soft-deletion:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 312, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/312?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001380e0261
  - request: DELETE /subjects/t-value
    response:
    - 1
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {error_code: 40401}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 312, version: 2, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/ids/312?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 00000001380e0261

avro-id-in-header:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {id: 313, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/guids/d7506883-836d-2b81-5fe2-e9eacff53fa0
    response: {guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/guids/d7506883-836d-2b81-5fe2-e9eacff53fa0/ids
    client: logctl
    response:
    - context: .
      id: 313
  - request: GET /schemas/ids/313
    client: logctl
    response: {subject: t-value, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 0e0261
    header: 01d7506883836d2b815fe2e9eacff53fa0
  - request: POST /subjects/t-key/versions?normalize=false
    body: {schemaType: AVRO, schema: '"string"'}
    response: {id: 314, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: GET /schemas/guids/095d71cf-1255-6b9d-5e33-0ad575b3df5d
    response: {guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: GET /schemas/guids/095d71cf-1255-6b9d-5e33-0ad575b3df5d/ids
    client: logctl
    response:
    - context: .
      id: 314
  - request: GET /schemas/ids/314
    client: logctl
    response: {subject: t-key, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - record: key
    json: '"alice"'
    java: 0a616c696365
    header: 01095d71cf12556b9d5e330ad575b3df5d
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema15}
    response: {subject: t-value, version: 1, id: 313, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /schemas/guids/d7506883-836d-2b81-5fe2-e9eacff53fa0
    response: {guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - record: value
    json: '{"id": 0, "note": "abcdef"}'
    java: 000c616263646566
    header: 01d7506883836d2b815fe2e9eacff53fa0

avro-reference:
  steps:
  - request: POST /subjects/address/versions
    body:
      schema: &schema22 '{"type":"record","name":"Address","namespace":"shop","fields":[{"name":"city","type":"string"}]}'
    response: {id: 315, version: 1, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      references:
      - {name: shop.Address, subject: address, version: 1}
      schema: &schema23 '{"type":"record","name":"Customer","namespace":"shop","fields":[{"name":"home","type":"Address"},{"name":"work","type":["null","Address"]}]}'
    response: {id: 316, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /subjects/address/versions/1?deleted=true
    response: {subject: address, version: 1, id: 315, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: GET /schemas/ids/316?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, schema: *schema23, references: [{name: shop.Address, subject: address, version: 1}]}
  - record: value
    json: '{"home": {"city": "Oslo"}, "work": {"city": "Rome"}}'
    java: 000000013c084f736c6f0208526f6d65
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
    response: {subject: t-value, version: 1, id: 316, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /schemas/ids/316?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, schema: *schema23, references: [{name: shop.Address, subject: address, version: 1}]}
  - request: GET /subjects/address/versions/1?deleted=true
    response: {subject: address, version: 1, id: 315, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - record: value
    json: '{"home": {"city": "Oslo"}, "work": {"city": "Rome"}}'
    java: 000000013c084f736c6f0208526f6d65

avro-class-reference-written-out-lookup:
  steps:
  - request: POST /subjects/address/versions
    body: {schema: *schema22}
    response: {id: 317, version: 1, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema24 '{"type":"record","name":"Customer","namespace":"shop","fields":[{"name":"home","type":"shop.Address"},{"name":"work","type":["null","shop.Address"]}]}'
      references:
      - {name: shop.Address, subject: address, version: 1}
    response: {id: 318, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body:
      schemaType: AVRO
      schema: &schema25 '{"type":"record","name":"Customer","namespace":"shop","fields":[{"name":"home","type":{"type":"record","name":"Address","fields":[{"name":"city","type":"string"}]}},{"name":"work","type":["null","Address"]}]}'
    response: {subject: t-value, version: 1, id: 318, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /schemas/ids/318?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, schema: *schema23, references: [{name: shop.Address, subject: address, version: 1}]}
  - request: GET /subjects/address/versions/1?deleted=true
    response: {subject: address, version: 1, id: 317, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - record: value
    json: '{"home": {"city": "Oslo"}, "work": {"city": "Rome"}}'
    java: 000000013e084f736c6f0208526f6d65

avro-class-reference-written-out-register:
  steps:
  - request: POST /subjects/address/versions
    body: {schema: *schema22}
    response: {id: 319, version: 1, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: POST /subjects/t-value/versions
    body: {schema: *schema24, references: [{name: shop.Address, subject: address, version: 1}]}
    response: {id: 320, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema25}
    response: {id: 320, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /subjects/address/versions/1?deleted=true
    response: {subject: address, version: 1, id: 319, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: GET /schemas/ids/320?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, schema: *schema23, references: [{name: shop.Address, subject: address, version: 1}]}
  - record: value
    json: '{"home": {"city": "Oslo"}, "work": {"city": "Rome"}}'
    java: 0000000140084f736c6f0208526f6d65

avro-class-reference-written-out-normalize:
  steps:
  - request: POST /subjects/address/versions
    body: {schema: *schema22}
    response: {id: 321, version: 1, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: POST /subjects/t-value/versions
    body: {schema: *schema24, references: [{name: shop.Address, subject: address, version: 1}]}
    response: {id: 322, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: AVRO, schema: *schema25}
    response: {subject: t-value, version: 1, id: 322, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /schemas/ids/322?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, schema: *schema23, references: [{name: shop.Address, subject: address, version: 1}]}
  - request: GET /subjects/address/versions/1?deleted=true
    response: {subject: address, version: 1, id: 321, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - record: value
    json: '{"home": {"city": "Oslo"}, "work": {"city": "Rome"}}'
    java: 0000000142084f736c6f0208526f6d65

avro-class-reference-latest-version:
  steps:
  - request: POST /subjects/address/versions
    body: {schema: *schema22}
    response: {id: 323, version: 1, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: POST /subjects/t-value/versions
    body: {schema: *schema24, references: [{name: shop.Address, subject: address, version: 1}]}
    response: {id: 324, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 324, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, references: [{name: shop.Address, subject: address, version: 1}], schema: *schema23}
  - request: GET /subjects/address/versions/1?deleted=true
    response: {subject: address, version: 1, id: 323, guid: b6c334a2-9a89-3664-f05e-8c271c811097, schemaType: AVRO, schema: *schema22}
  - request: GET /schemas/ids/324?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: d20f2920-05e6-9fb2-9733-b4bfdb99e234, schemaType: AVRO, schema: *schema23, references: [{name: shop.Address, subject: address, version: 1}]}
  - record: value
    json: '{"home": {"city": "Oslo"}, "work": {"city": "Rome"}}'
    java: 0000000144084f736c6f0208526f6d65

avro-union-of-references:
  steps:
  - request: POST /subjects/order/versions
    body: {schema: *schema15}
    response: {id: 325, version: 1, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: POST /subjects/refund/versions
    body:
      schema: &schema26 '{"type":"record","name":"Refund","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}]}'
    response: {id: 326, version: 1, guid: 0d0e2686-7613-4d2d-beb7-d8d8d13d552a, schemaType: AVRO, schema: *schema26}
  - request: POST /subjects/t-value/versions
    body:
      schema: '["shop.Order","shop.Refund"]'
      references:
      - {name: shop.Order, subject: order, version: 1}
      - {name: shop.Refund, subject: refund, version: 1}
    response: {id: 327, version: 1, guid: 5bb98a8d-37b3-bae0-232d-1d2843e12834, schemaType: AVRO, references: [{name: shop.Order, subject: order, version: 1}, {name: shop.Refund, subject: refund, version: 1}], schema: '["shop.Order","shop.Refund"]'}
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 327, guid: 5bb98a8d-37b3-bae0-232d-1d2843e12834, schemaType: AVRO, references: [{name: shop.Order, subject: order, version: 1}, {name: shop.Refund, subject: refund, version: 1}], schema: '["shop.Order","shop.Refund"]'}
  - request: GET /subjects/order/versions/1?deleted=true
    response: {subject: order, version: 1, id: 325, guid: d7506883-836d-2b81-5fe2-e9eacff53fa0, schemaType: AVRO, schema: *schema15}
  - request: GET /subjects/refund/versions/1?deleted=true
    response: {subject: refund, version: 1, id: 326, guid: 0d0e2686-7613-4d2d-beb7-d8d8d13d552a, schemaType: AVRO, schema: *schema26}
  - request: GET /schemas/ids/327?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 5bb98a8d-37b3-bae0-232d-1d2843e12834, schemaType: AVRO, schema: '["shop.Order","shop.Refund"]', references: [{name: shop.Order, subject: order, version: 1}, {name: shop.Refund, subject: refund, version: 1}]}
  - record: value
    json: '{"id": 7, "note": "a"}'
    java: 0000000147000e0261
  - record: value
    json: '{"shop.Refund": {"id": 7, "note": "a"}}'
    java: 0000000147020e0261

avro-class-with-java-strings:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema27 '{"type":"record","name":"Named","namespace":"text","fields":[{"name":"name","type":"string"},{"name":"tags","type":{"type":"map","values":"string"}},{"name":"nick","type":["null","string"],"default":null}]}'
    response: {id: 328, version: 1, guid: 3900fe09-6993-823f-621e-65a229c41d3b, schemaType: AVRO, schema: *schema27}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body:
      schemaType: AVRO
      schema: &schema28 '{"type":"record","name":"Named","namespace":"text","fields":[{"name":"name","type":{"type":"string","avro.java.string":"String"}},{"name":"tags","type":{"type":"map","values":{"type":"string","avro.java.string":"String"},"avro.java.string":"String"}},{"name":"nick","type":["null",{"type":"string","avro.java.string":"String"}],"default":null}]}'
    response: {error_code: 40403}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema27}
    response: {subject: t-value, version: 1, id: 328, guid: 3900fe09-6993-823f-621e-65a229c41d3b, schemaType: AVRO, schema: *schema27}
  - request: GET /schemas/ids/328?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 3900fe09-6993-823f-621e-65a229c41d3b, schemaType: AVRO, schema: *schema27}
  - record: value
    json: '{"name": "a", "tags": {"k": "v"}, "nick": null}'
    java: 0000000148026102026b02760000
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: AVRO, schema: *schema28}
    response: {id: 329, version: 2, guid: 38127a68-d980-e5cd-10ad-6b4fefa679fc, schemaType: AVRO, schema: *schema28}
  - request: GET /schemas/ids/329?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 38127a68-d980-e5cd-10ad-6b4fefa679fc, schemaType: AVRO, schema: *schema28}
  - record: value
    json: '{"name": "a", "tags": {"k": "v"}, "nick": null}'
    java: 0000000149026102026b02760000

avro-reflection:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema29 '{"type":"record","name":"Plain","namespace":"Driver","fields":[{"name":"id","type":"int"},{"name":"name","type":["null","string"],"default":null},{"name":"small","type":{"type":"int","java-class":"java.lang.Short"}},{"name":"tags","type":["null",{"type":"array","items":"string","java-class":"java.util.List"}],"default":null}]}'
    response: {id: 330, version: 1, guid: 6441072f-a989-58a6-9cd6-a5bde4be3cb0, schemaType: AVRO, schema: *schema29}
  - request: GET /schemas/ids/330?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 6441072f-a989-58a6-9cd6-a5bde4be3cb0, schemaType: AVRO, schema: *schema29}
  - record: value
    json: '{"id": 1, "name": "a", "small": -3, "tags": ["x"]}'
    java: 000000014a02020261050202027800

avro-defaults-of-every-type:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema30 '{"type":"record","name":"Defaults","namespace":"shop","fields":[{"name":"f","type":"float","default":1},{"name":"d","type":"double","default":0.001},{"name":"y","type":"bytes","default":"ÿ"},{"name":"m","type":{"type":"map","values":"int"},"default":{"a":1}},{"name":"r","type":{"type":"record","name":"In","fields":[{"name":"n","type":"int"}]},"default":{"n":1}},{"name":"u","type":["string","null"],"default":"é"}]}'
    response: {id: 331, version: 1, guid: 4a86b2f9-19e4-99f2-f319-ff631907d710, schemaType: AVRO, schema: *schema30}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema30}
    response: {subject: t-value, version: 1, id: 331, guid: 4a86b2f9-19e4-99f2-f319-ff631907d710, schemaType: AVRO, schema: *schema30}
  - request: GET /schemas/ids/331?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 4a86b2f9-19e4-99f2-f319-ff631907d710, schemaType: AVRO, schema: *schema30}
  - record: value
    json: '{"f": 2.5, "d": 2.5, "y": "", "m": {}, "r": {"n": 2}, "u": null}'
    java: 000000014b00002040000000000000044000000402
