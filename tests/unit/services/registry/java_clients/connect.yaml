connect-avro-scalars:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema1 '{"type":"record","name":"Row","namespace":"db","fields":[{"name":"tiny","type":{"type":"int","connect.type":"int8"}},{"name":"small","type":{"type":"int","connect.type":"int16"}},{"name":"n","type":"int"},{"name":"big","type":"long"},{"name":"f","type":"float"},{"name":"d","type":"double"},{"name":"b","type":"boolean"},{"name":"s","type":"string"},{"name":"y","type":"bytes"}],"connect.name":"db.Row"}'
    response: {id: 411, version: 1, guid: 50f49b54-79c1-47fb-106b-2df730ef9ac8, schemaType: AVRO, schema: *schema1}
  - request: GET /schemas/ids/411?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 50f49b54-79c1-47fb-106b-2df730ef9ac8, schemaType: AVRO, schema: *schema1}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema1}
    response: {subject: t-value, version: 1, id: 411, guid: 50f49b54-79c1-47fb-106b-2df730ef9ac8, schemaType: AVRO, schema: *schema1}
  - record: value
    json: '{"tiny": -128, "small": 32767, "n": 1, "big": 9223372036854775807, "f": 0.5, "d": 0.1, "b": true, "s": "é", "y": "AP8="}'
    java: 000000019bff01feff0302feffffffffffffffff010000003f9a9999999999b93f0104c3a90400ff

connect-protobuf-scalars:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema2 |
        syntax = "proto3";
        package db;

        message Row {
          int32 tiny = 1 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int8"
              }
            ]
          }];
          int32 small = 2 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int16"
              }
            ]
          }];
          int32 n = 3;
          int64 big = 4;
          float f = 5;
          double d = 6;
          bool b = 7;
          string s = 8;
          bytes y = 9;
        }
    response: {id: 412, version: 1, guid: 678d5a3f-3a03-36df-d85f-558e26784297, schemaType: PROTOBUF, schema: *schema2}
  - request: GET /schemas/ids/412?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 678d5a3f-3a03-36df-d85f-558e26784297, schemaType: PROTOBUF, schema: *schema2}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema2}
    response: {subject: t-value, version: 1, id: 412, guid: 678d5a3f-3a03-36df-d85f-558e26784297, schemaType: PROTOBUF, schema: *schema2}
  - record: value
    json: '{"tiny": -128, "small": 32767, "n": 1, "big": "9223372036854775807", "f": 0.5, "d": 0.1, "b": true, "s": "é", "y": "AP8="}'
    message: db.Row
    java: 000000019c000880ffffffffffffffff0110ffff01180120ffffffffffffffff7f2d0000003f319a9999999999b93f38014202c3a94a0200ff

connect-json-scalars:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema3 '{"type":"object","title":"db.Row","properties":{"small":{"type":"integer","connect.index":1,"connect.type":"int16"},"big":{"type":"integer","connect.index":3,"connect.type":"int64"},"b":{"connect.index":6,"type":"boolean"},"s":{"type":"string","connect.index":7},"d":{"type":"number","connect.index":5,"connect.type":"float64"},"tiny":{"type":"integer","connect.index":0,"connect.type":"int8"},"f":{"type":"number","connect.index":4,"connect.type":"float32"},"y":{"type":"string","connect.index":8,"connect.type":"bytes"},"n":{"type":"integer","connect.index":2,"connect.type":"int32"}}}'
    response: {id: 413, version: 1, guid: a6cc7420-bfb6-786c-1ad1-d4dd782bdd58, schemaType: JSON, schema: *schema3}
  - request: GET /schemas/ids/413?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: a6cc7420-bfb6-786c-1ad1-d4dd782bdd58, schemaType: JSON, schema: *schema3}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema3}
    response: {subject: t-value, version: 1, id: 413, guid: a6cc7420-bfb6-786c-1ad1-d4dd782bdd58, schemaType: JSON, schema: *schema3}
  - record: value
    json: '{"tiny": -128, "small": 32767, "n": 1, "big": 9223372036854775807, "f": 0.5, "d": 0.1, "b": true, "s": "é", "y": "AP8="}'
    java: 000000019d7b2274696e79223a2d3132382c22736d616c6c223a33323736372c226e223a312c22626967223a393232333337323033363835343737353830372c2266223a302e352c2264223a302e312c2262223a747275652c2273223a22c3a9222c2279223a224150383d227d

connect-avro-logical-types:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema4 '{"type":"record","name":"Row","namespace":"db","fields":[{"name":"price","type":{"type":"bytes","scale":2,"precision":10,"connect.version":1,"connect.parameters":{"scale":"2","connect.decimal.precision":"10"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}},{"name":"day","type":{"type":"int","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Date","logicalType":"date"}},{"name":"time","type":{"type":"int","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Time","logicalType":"time-millis"}},{"name":"at","type":{"type":"long","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Timestamp","logicalType":"timestamp-millis"}}],"connect.name":"db.Row"}'
    response: {id: 414, version: 1, guid: 237fd5d1-b985-d243-b94c-271c617d3368, schemaType: AVRO, schema: *schema4}
  - request: GET /schemas/ids/414?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 237fd5d1-b985-d243-b94c-271c617d3368, schemaType: AVRO, schema: *schema4}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema4}
    response: {subject: t-value, version: 1, id: 414, guid: 237fd5d1-b985-d243-b94c-271c617d3368, schemaType: AVRO, schema: *schema4}
  - record: value
    json: '{"price": "19.90", "day": "2026-01-31", "time": "12:00:00.250000", "at": "2026-01-31T12:00:00+00:00"}'
    java: 000000019e0407c688c002f4bb992980f8e4be8267

connect-protobuf-logical-types:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema5 |
        syntax = "proto3";
        package db;

        import "confluent/type/decimal.proto";
        import "google/type/date.proto";
        import "google/type/timeofday.proto";
        import "google/protobuf/timestamp.proto";

        message Row {
          confluent.type.Decimal price = 1 [(confluent.field_meta) = {
            params: [
              {
                value: "10",
                key: "precision"
              },
              {
                value: "2",
                key: "scale"
              }
            ]
          }];
          google.type.Date day = 2;
          google.type.TimeOfDay time = 3;
          google.protobuf.Timestamp at = 4;
        }
    response: {id: 415, version: 1, guid: 348ffb5c-c6d9-06a7-80ab-b3055caf8df3, schemaType: PROTOBUF, schema: *schema5}
  - request: GET /schemas/ids/415?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 348ffb5c-c6d9-06a7-80ab-b3055caf8df3, schemaType: PROTOBUF, schema: *schema5}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema5}
    response: {subject: t-value, version: 1, id: 415, guid: 348ffb5c-c6d9-06a7-80ab-b3055caf8df3, schemaType: PROTOBUF, schema: *schema5}
  - record: value
    json: '{"price": {"value": "B8Y=", "precision": 4, "scale": 2}, "day": {"year": 2026, "month": 1, "day": 31}, "time": {"hours": 12, "nanos": 250000000}, "at": "2026-01-31T12:00:00Z"}'
    message: db.Row
    java: 000000019f000a080a0207c610041802120708ea0f1001181f1a07080c2080e59a77220608c0ddf7cb06

connect-json-logical-types:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema6 '{"type":"object","title":"db.Row","properties":{"at":{"type":"integer","title":"org.apache.kafka.connect.data.Timestamp","connect.index":3,"connect.version":1,"connect.type":"int64"},"price":{"type":"string","title":"org.apache.kafka.connect.data.Decimal","connect.index":0,"connect.version":1,"connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"10"}},"time":{"type":"integer","title":"org.apache.kafka.connect.data.Time","connect.index":2,"connect.version":1,"connect.type":"int32"},"day":{"type":"integer","title":"org.apache.kafka.connect.data.Date","connect.index":1,"connect.version":1,"connect.type":"int32"}}}'
    response: {id: 416, version: 1, guid: 6e8e3fdc-cfe2-1df4-3d9c-8e477bee7966, schemaType: JSON, schema: *schema6}
  - request: GET /schemas/ids/416?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 6e8e3fdc-cfe2-1df4-3d9c-8e477bee7966, schemaType: JSON, schema: *schema6}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema6}
    response: {subject: t-value, version: 1, id: 416, guid: 6e8e3fdc-cfe2-1df4-3d9c-8e477bee7966, schemaType: JSON, schema: *schema6}
  - record: value
    json: '{"price": "B8Y=", "day": 20484, "time": 43200250, "at": 1769860800000}'
    java: 00000001a07b227072696365223a224238593d222c22646179223a32303438342c2274696d65223a34333230303235302c226174223a313736393836303830303030307d

connect-avro-maps-and-arrays:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema7 '{"type":"record","name":"Row","namespace":"db","fields":[{"name":"tags","type":{"type":"map","values":"string"}},{"name":"codes","type":{"type":"array","items":{"type":"record","name":"MapEntry","namespace":"io.confluent.connect.avro","fields":[{"name":"key","type":"int"},{"name":"value","type":"string"}]}}},{"name":"sizes","type":{"type":"array","items":{"type":"int","connect.type":"int16"}}},{"name":"inner","type":{"type":"record","name":"Inner","fields":[{"name":"n","type":"int"}],"connect.name":"db.Inner"}}],"connect.name":"db.Row"}'
    response: {id: 417, version: 1, guid: 452db525-dd5f-ed48-cb5a-b2ab62a67b3a, schemaType: AVRO, schema: *schema7}
  - request: GET /schemas/ids/417?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 452db525-dd5f-ed48-cb5a-b2ab62a67b3a, schemaType: AVRO, schema: *schema7}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema7}
    response: {subject: t-value, version: 1, id: 417, guid: 452db525-dd5f-ed48-cb5a-b2ab62a67b3a, schemaType: AVRO, schema: *schema7}
  - record: value
    json: '{"tags": {"a": "x"}, "codes": [{"key": 1, "value": "one"}], "sizes": [1, 2], "inner": {"n": 1}}'
    java: 00000001a10202610278000202066f6e65000402040002

connect-protobuf-maps-and-arrays:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema8 |
        syntax = "proto3";
        package db;

        message Row {
          repeated ConnectDefault1Entry tags = 1;
          repeated ConnectDefault2Entry codes = 2;
          repeated int32 sizes = 3 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int16"
              }
            ]
          }];
          Inner inner = 4;

          message ConnectDefault1Entry {
            string key = 1;
            string value = 2;
          }
          message ConnectDefault2Entry {
            int32 key = 1;
            string value = 2;
          }
          message Inner {
            int32 n = 1;
          }
        }
    response: {id: 418, version: 1, guid: 4df0af4a-e1b1-316d-146c-7657b96a6169, schemaType: PROTOBUF, schema: *schema8}
  - request: GET /schemas/ids/418?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 4df0af4a-e1b1-316d-146c-7657b96a6169, schemaType: PROTOBUF, schema: *schema8}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema8}
    response: {subject: t-value, version: 1, id: 418, guid: 4df0af4a-e1b1-316d-146c-7657b96a6169, schemaType: PROTOBUF, schema: *schema8}
  - record: value
    json: '{"tags": [{"key": "a", "value": "x"}], "codes": [{"key": 1, "value": "one"}], "sizes": [1, 2], "inner": {"n": 1}}'
    message: db.Row
    java: 00000001a2000a060a01611201781207080112036f6e651a02010222020801

connect-json-maps-and-arrays:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema9 '{"type":"object","title":"db.Row","properties":{"codes":{"type":"array","connect.index":1,"connect.type":"map","items":{"type":"object","properties":{"value":{"type":"string","connect.index":1},"key":{"type":"integer","connect.index":0,"connect.type":"int32"}}}},"sizes":{"type":"array","connect.index":2,"items":{"type":"integer","connect.type":"int16"}},"inner":{"type":"object","title":"db.Inner","connect.index":3,"properties":{"n":{"type":"integer","connect.index":0,"connect.type":"int32"}}},"tags":{"type":"object","connect.index":0,"connect.type":"map","additionalProperties":{"type":"string"}}}}'
    response: {id: 419, version: 1, guid: a16151fe-6d16-47fc-285a-5204df29ec28, schemaType: JSON, schema: *schema9}
  - request: GET /schemas/ids/419?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: a16151fe-6d16-47fc-285a-5204df29ec28, schemaType: JSON, schema: *schema9}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema9}
    response: {subject: t-value, version: 1, id: 419, guid: a16151fe-6d16-47fc-285a-5204df29ec28, schemaType: JSON, schema: *schema9}
  - record: value
    json: '{"tags": {"a": "x"}, "codes": [{"key": 1, "value": "one"}], "sizes": [1, 2], "inner": {"n": 1}}'
    java: 00000001a37b2274616773223a7b2261223a2278227d2c22636f646573223a5b7b226b6579223a312c2276616c7565223a226f6e65227d5d2c2273697a6573223a5b312c325d2c22696e6e6572223a7b226e223a317d7d

connect-avro-defaults:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema10 '{"type":"record","name":"Row","namespace":"db","fields":[{"name":"state","type":{"type":"string","connect.default":"new"},"default":"new"},{"name":"count","type":[{"type":"int","connect.default":1,"connect.type":"int16"},"null"],"default":1},{"name":"price","type":{"type":"bytes","scale":2,"precision":10,"connect.version":1,"connect.parameters":{"scale":"2","connect.decimal.precision":"10"},"connect.default":"\u0000ÿ","connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"},"default":"\u0000ÿ"},{"name":"day","type":[{"type":"int","connect.version":1,"connect.default":0,"connect.name":"org.apache.kafka.connect.data.Date","logicalType":"date"},"null"],"default":0},{"name":"note","type":["null","string"],"default":null}],"connect.name":"db.Row"}'
    response: {id: 420, version: 1, guid: 3cffbe86-87b2-8460-0ecf-72013683fb03, schemaType: AVRO, schema: *schema10}
  - request: GET /schemas/ids/420?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 3cffbe86-87b2-8460-0ecf-72013683fb03, schemaType: AVRO, schema: *schema10}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema10}
    response: {subject: t-value, version: 1, id: 420, guid: 3cffbe86-87b2-8460-0ecf-72013683fb03, schemaType: AVRO, schema: *schema10}
  - record: value
    json: '{"state": "paid", "count": 5, "price": "19.90", "day": "2026-01-31", "note": null}'
    java: 00000001a40870616964000a0407c60088c00200

connect-protobuf-defaults:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema11 |
        syntax = "proto3";
        package db;

        import "confluent/type/decimal.proto";
        import "google/type/date.proto";

        message Row {
          string state = 1;
          int32 count = 2 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int16"
              }
            ]
          }];
          confluent.type.Decimal price = 3 [(confluent.field_meta) = {
            params: [
              {
                value: "10",
                key: "precision"
              },
              {
                value: "2",
                key: "scale"
              }
            ]
          }];
          google.type.Date day = 4;
          string note = 5;
        }
    response: {id: 421, version: 1, guid: 58861cc4-ad40-6c7d-578d-5f34bab4c0ee, schemaType: PROTOBUF, schema: *schema11}
  - request: GET /schemas/ids/421?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 58861cc4-ad40-6c7d-578d-5f34bab4c0ee, schemaType: PROTOBUF, schema: *schema11}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema11}
    response: {subject: t-value, version: 1, id: 421, guid: 58861cc4-ad40-6c7d-578d-5f34bab4c0ee, schemaType: PROTOBUF, schema: *schema11}
  - record: value
    json: '{"state": "paid", "count": 5, "price": {"value": "B8Y=", "precision": 4, "scale": 2}, "day": {"year": 2026, "month": 1, "day": 31}}'
    message: db.Row
    java: 00000001a5000a047061696410051a080a0207c610041802220708ea0f1001181f

connect-json-defaults:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema12 '{"type":"object","title":"db.Row","properties":{"note":{"connect.index":4,"oneOf":[{"type":"null"},{"type":"string"}]},"price":{"type":"string","title":"org.apache.kafka.connect.data.Decimal","default":"AP8=","connect.index":2,"connect.version":1,"connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"10"}},"count":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"integer","default":1,"connect.type":"int16"}]},"state":{"type":"string","default":"new","connect.index":0},"day":{"connect.index":3,"oneOf":[{"type":"null"},{"type":"integer","title":"org.apache.kafka.connect.data.Date","default":0,"connect.version":1,"connect.type":"int32"}]}}}'
    response: {id: 422, version: 1, guid: 63962d9a-cfe5-e545-fa86-84237c9c9e60, schemaType: JSON, schema: *schema12}
  - request: GET /schemas/ids/422?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 63962d9a-cfe5-e545-fa86-84237c9c9e60, schemaType: JSON, schema: *schema12}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema12}
    response: {subject: t-value, version: 1, id: 422, guid: 63962d9a-cfe5-e545-fa86-84237c9c9e60, schemaType: JSON, schema: *schema12}
  - record: value
    json: '{"state": "paid", "count": 5, "price": "B8Y=", "day": 20484, "note": null}'
    java: 00000001a67b227374617465223a2270616964222c22636f756e74223a352c227072696365223a224238593d222c22646179223a32303438342c226e6f7465223a6e756c6c7d

connect-avro-change-event:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema13 '{"type":"record","name":"Envelope","namespace":"db.public.orders","fields":[{"name":"before","type":["null",{"type":"record","name":"Value","fields":[{"name":"id","type":{"type":"int","connect.default":0},"default":0},{"name":"total","type":["null",{"type":"bytes","scale":2,"precision":10,"connect.version":1,"connect.parameters":{"scale":"2","connect.decimal.precision":"10"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}],"default":null},{"name":"qty","type":["null",{"type":"int","connect.type":"int16"}],"default":null},{"name":"created","type":["null",{"type":"long","connect.version":1,"connect.name":"io.debezium.time.MicroTimestamp"}],"default":null},{"name":"state","type":["null",{"type":"string","connect.version":1,"connect.parameters":{"allowed":"new,paid"},"connect.name":"io.debezium.data.Enum"}],"default":null}],"connect.name":"db.public.orders.Value"}],"default":null},{"name":"after","type":["null","Value"],"default":null},{"name":"source","type":{"type":"record","name":"Source","namespace":"io.debezium.connector.postgresql","fields":[{"name":"db","type":"string"},{"name":"snapshot","type":[{"type":"string","connect.version":1,"connect.parameters":{"allowed":"true,last,false"},"connect.default":"false","connect.name":"io.debezium.data.Enum"},"null"],"default":"false"}],"connect.name":"io.debezium.connector.postgresql.Source"}},{"name":"op","type":"string"},{"name":"ts_ms","type":["null","long"],"default":null}],"connect.version":2,"connect.name":"db.public.orders.Envelope"}'
    response: {id: 423, version: 1, guid: 0f3c66ab-3b5b-7edd-59bf-ac7b37b97bc5, schemaType: AVRO, schema: *schema13}
  - request: GET /schemas/ids/423?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0f3c66ab-3b5b-7edd-59bf-ac7b37b97bc5, schemaType: AVRO, schema: *schema13}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema13}
    response: {subject: t-value, version: 1, id: 423, guid: 0f3c66ab-3b5b-7edd-59bf-ac7b37b97bc5, schemaType: AVRO, schema: *schema13}
  - record: value
    json: '{"before": null, "after": {"id": 1, "total": "19.90", "qty": 2, "created": 1769860800000000, "state": "paid"}, "source": {"db": "shop", "snapshot": "last"}, "op": "c", "ts_ms": 1769860800000}'
    java: 00000001a7000202020407c602040280c0c9c4baeba4060208706169640873686f7000086c61737402630280f8e4be8267

connect-protobuf-change-event:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema14 |
        syntax = "proto3";
        package db.public.orders;

        import "confluent/type/decimal.proto";

        message Envelope {
          Value before = 1;
          Value after = 2;
          Source source = 3;
          string op = 4;
          int64 ts_ms = 5;

          message Value {
            int32 id = 1;
            confluent.type.Decimal total = 2 [(confluent.field_meta) = {
              params: [
                {
                  value: "10",
                  key: "precision"
                },
                {
                  value: "2",
                  key: "scale"
                }
              ]
            }];
            int32 qty = 3 [(confluent.field_meta) = {
              params: [
                {
                  key: "connect.type",
                  value: "int16"
                }
              ]
            }];
            int64 created = 4;
            string state = 5;
          }
          message Source {
            string db = 1;
            string snapshot = 2;
          }
        }
    response: {id: 424, version: 1, guid: 3cc89e05-f678-6ea6-b105-f8a1f931d5b6, schemaType: PROTOBUF, schema: *schema14}
  - request: GET /schemas/ids/424?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 3cc89e05-f678-6ea6-b105-f8a1f931d5b6, schemaType: PROTOBUF, schema: *schema14}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema14}
    response: {subject: t-value, version: 1, id: 424, guid: 3cc89e05-f678-6ea6-b105-f8a1f931d5b6, schemaType: PROTOBUF, schema: *schema14}
  - record: value
    json: '{"after": {"id": 1, "total": {"value": "B8Y=", "precision": 4, "scale": 2}, "qty": 2, "created": "1769860800000000", "state": "paid"}, "source": {"db": "shop", "snapshot": "last"}, "op": "c", "ts_ms": "1769860800000"}'
    message: db.public.orders.Envelope
    java: 00000001a800121d080112080a0207c61004180218022080e0a4a2ddb592032a04706169641a0c0a0473686f7012046c6173742201632880bcb29fc133

connect-json-change-event:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema15 '{"type":"object","title":"db.public.orders.Envelope","connect.version":2,"properties":{"op":{"type":"string","connect.index":3},"before":{"connect.index":0,"oneOf":[{"type":"null"},{"type":"object","title":"db.public.orders.Value","properties":{"total":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"string","title":"org.apache.kafka.connect.data.Decimal","connect.version":1,"connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"10"}}]},"created":{"connect.index":3,"oneOf":[{"type":"null"},{"type":"integer","title":"io.debezium.time.MicroTimestamp","connect.version":1,"connect.type":"int64"}]},"qty":{"connect.index":2,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int16"}]},"id":{"type":"integer","default":0,"connect.index":0,"connect.type":"int32"},"state":{"connect.index":4,"oneOf":[{"type":"null"},{"type":"string","title":"io.debezium.data.Enum","connect.version":1,"connect.parameters":{"allowed":"new,paid"}}]}}}]},"after":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"object","title":"db.public.orders.Value","properties":{"total":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"string","title":"org.apache.kafka.connect.data.Decimal","connect.version":1,"connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"10"}}]},"created":{"connect.index":3,"oneOf":[{"type":"null"},{"type":"integer","title":"io.debezium.time.MicroTimestamp","connect.version":1,"connect.type":"int64"}]},"qty":{"connect.index":2,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int16"}]},"id":{"type":"integer","default":0,"connect.index":0,"connect.type":"int32"},"state":{"connect.index":4,"oneOf":[{"type":"null"},{"type":"string","title":"io.debezium.data.Enum","connect.version":1,"connect.parameters":{"allowed":"new,paid"}}]}}}]},"source":{"type":"object","title":"io.debezium.connector.postgresql.Source","connect.index":2,"properties":{"db":{"type":"string","connect.index":0},"snapshot":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"string","title":"io.debezium.data.Enum","default":"false","connect.version":1,"connect.parameters":{"allowed":"true,last,false"}}]}}},"ts_ms":{"connect.index":4,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int64"}]}}}'
    response: {id: 425, version: 1, guid: da870dab-2c59-b254-c09a-63127d54df00, schemaType: JSON, schema: *schema15}
  - request: GET /schemas/ids/425?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: da870dab-2c59-b254-c09a-63127d54df00, schemaType: JSON, schema: *schema15}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema15}
    response: {subject: t-value, version: 1, id: 425, guid: da870dab-2c59-b254-c09a-63127d54df00, schemaType: JSON, schema: *schema15}
  - record: value
    json: '{"before": null, "after": {"id": 1, "total": "B8Y=", "qty": 2, "created": 1769860800000000, "state": "paid"}, "source": {"db": "shop", "snapshot": "last"}, "op": "c", "ts_ms": 1769860800000}'
    java: 00000001a97b226265666f7265223a6e756c6c2c226166746572223a7b226964223a312c22746f74616c223a224238593d222c22717479223a322c2263726561746564223a313736393836303830303030303030302c227374617465223a2270616964227d2c22736f75726365223a7b226462223a2273686f70222c22736e617073686f74223a226c617374227d2c226f70223a2263222c2274735f6d73223a313736393836303830303030307d

connect-avro-primitive-key:
  steps:
  - request: POST /subjects/t-key/versions?normalize=false
    body:
      schemaType: AVRO
      schema: '"string"'
    response: {id: 426, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: GET /schemas/ids/426?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - request: POST /subjects/t-key?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: '"string"'}
    response: {subject: t-key, version: 1, id: 426, guid: 095d71cf-1255-6b9d-5e33-0ad575b3df5d, schemaType: AVRO, schema: '"string"'}
  - record: key
    json: '"alice"'
    java: 00000001aa0a616c696365

connect-protobuf-primitive-key:
  steps:
  - request: POST /subjects/t-key/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema16 |
        syntax = "proto3";
        package google.protobuf;

        option java_package = "com.google.protobuf";
        option java_outer_classname = "WrappersProto";
        option java_multiple_files = true;
        option go_package = "google.golang.org/protobuf/types/known/wrapperspb";
        option cc_enable_arenas = true;
        option objc_class_prefix = "GPB";
        option csharp_namespace = "Google.Protobuf.WellKnownTypes";

        message DoubleValue {
          double value = 1 [json_name = "value"];
        }
        message FloatValue {
          float value = 1 [json_name = "value"];
        }
        message Int64Value {
          int64 value = 1 [json_name = "value"];
        }
        message UInt64Value {
          uint64 value = 1 [json_name = "value"];
        }
        message Int32Value {
          int32 value = 1 [json_name = "value"];
        }
        message UInt32Value {
          uint32 value = 1 [json_name = "value"];
        }
        message BoolValue {
          bool value = 1 [json_name = "value"];
        }
        message StringValue {
          string value = 1 [json_name = "value"];
        }
        message BytesValue {
          bytes value = 1 [json_name = "value"];
        }
    response: {id: 427, version: 1, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema16}
  - request: GET /schemas/ids/427?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema16}
  - request: POST /subjects/t-key?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema16}
    response: {subject: t-key, version: 1, id: 427, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema16}
  - record: key
    json: '{"value": "alice"}'
    message: google.protobuf.StringValue
    java: 00000001ab020e0a05616c696365

connect-json-primitive-key:
  steps:
  - request: POST /subjects/t-key/versions?normalize=false
    body:
      schemaType: JSON
      schema: '{"type":"string"}'
    response: {id: 428, version: 1, guid: 2809284b-6e54-d0d3-4017-715ffe5636bd, schemaType: JSON, schema: '{"type":"string"}'}
  - request: GET /schemas/ids/428?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 2809284b-6e54-d0d3-4017-715ffe5636bd, schemaType: JSON, schema: '{"type":"string"}'}
  - request: POST /subjects/t-key?normalize=false&deleted=true
    body: {schemaType: JSON, schema: '{"type":"string"}'}
    response: {subject: t-key, version: 1, id: 428, guid: 2809284b-6e54-d0d3-4017-715ffe5636bd, schemaType: JSON, schema: '{"type":"string"}'}
  - record: key
    json: '"alice"'
    java: 00000001ac22616c69636522

connect-protobuf-wrappers-for-nulls:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema17 |
        syntax = "proto3";
        package db;

        import "google/protobuf/wrappers.proto";

        message Row {
          google.protobuf.Int32Value a = 1;
          google.protobuf.StringValue b = 2;
          google.protobuf.Int32Value c = 3 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int8"
              }
            ]
          }];
        }
    response: {id: 429, version: 1, guid: 11c98345-dd2b-2c23-3e6c-eb34bd6a0a01, schemaType: PROTOBUF, schema: *schema17}
  - request: GET /schemas/ids/429?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 11c98345-dd2b-2c23-3e6c-eb34bd6a0a01, schemaType: PROTOBUF, schema: *schema17}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema17}
    response: {subject: t-value, version: 1, id: 429, guid: 11c98345-dd2b-2c23-3e6c-eb34bd6a0a01, schemaType: PROTOBUF, schema: *schema17}
  - record: value
    json: '{"a": 0, "c": 1}'
    message: db.Row
    java: 00000001ad000a001a020801

connect-protobuf-optional-for-nulls:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema18 |
        syntax = "proto3";
        package db;

        message Row {
          optional int32 a = 1;
          optional string b = 2;
          optional int32 c = 3 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int8"
              }
            ]
          }];
        }
    response: {id: 430, version: 1, guid: 47afcf84-85aa-b458-f461-1d0e2db1e224, schemaType: PROTOBUF, schema: *schema18}
  - request: GET /schemas/ids/430?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 47afcf84-85aa-b458-f461-1d0e2db1e224, schemaType: PROTOBUF, schema: *schema18}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema18}
    response: {subject: t-value, version: 1, id: 430, guid: 47afcf84-85aa-b458-f461-1d0e2db1e224, schemaType: PROTOBUF, schema: *schema18}
  - record: value
    json: '{"a": 0, "c": 1}'
    message: db.Row
    java: 00000001ae0008001801

connect-avro-added-column:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema19 '{"type":"record","name":"Row","namespace":"db","fields":[{"name":"a","type":["null","int"],"default":null},{"name":"b","type":["null","string"],"default":null},{"name":"c","type":["null",{"type":"int","connect.type":"int8"}],"default":null}],"connect.name":"db.Row"}'
    response: {id: 431, version: 1, guid: 6aa3c421-af7b-59e6-5f3a-5a44e3ef5006, schemaType: AVRO, schema: *schema19}
  - request: GET /schemas/ids/431?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 6aa3c421-af7b-59e6-5f3a-5a44e3ef5006, schemaType: AVRO, schema: *schema19}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema19}
    response: {subject: t-value, version: 1, id: 431, guid: 6aa3c421-af7b-59e6-5f3a-5a44e3ef5006, schemaType: AVRO, schema: *schema19}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1}'
    java: 00000001af02020202780202
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema20 '{"type":"record","name":"Row","namespace":"db","fields":[{"name":"a","type":["null","int"],"default":null},{"name":"b","type":["null","string"],"default":null},{"name":"c","type":["null",{"type":"int","connect.type":"int8"}],"default":null},{"name":"d","type":["null",{"type":"bytes","scale":2,"precision":10,"connect.version":1,"connect.parameters":{"scale":"2","connect.decimal.precision":"10"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}],"default":null}],"connect.name":"db.Row"}'
    response: {id: 432, version: 2, guid: c09d4f73-92f8-ab53-3236-8bf574d8c5ae, schemaType: AVRO, schema: *schema20}
  - request: GET /schemas/ids/432?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: c09d4f73-92f8-ab53-3236-8bf574d8c5ae, schemaType: AVRO, schema: *schema20}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema20}
    response: {subject: t-value, version: 2, id: 432, guid: c09d4f73-92f8-ab53-3236-8bf574d8c5ae, schemaType: AVRO, schema: *schema20}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1, "d": null}'
    java: 00000001b00202020278020200
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: AVRO, schema: *schema20}
    response: {subject: t-value, version: 2, id: 432, guid: c09d4f73-92f8-ab53-3236-8bf574d8c5ae, schemaType: AVRO, schema: *schema20}
  - request: GET /schemas/ids/432?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: c09d4f73-92f8-ab53-3236-8bf574d8c5ae, schemaType: AVRO, schema: *schema20}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema20}
    response: {subject: t-value, version: 2, id: 432, guid: c09d4f73-92f8-ab53-3236-8bf574d8c5ae, schemaType: AVRO, schema: *schema20}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1, "d": null}'
    java: 00000001b00202020278020200

connect-protobuf-added-column:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema21 |
        syntax = "proto3";
        package db;

        message Row {
          int32 a = 1;
          string b = 2;
          int32 c = 3 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int8"
              }
            ]
          }];
        }
    response: {id: 433, version: 1, guid: cbc275a1-6063-c0d9-a89f-a8c59708a3d3, schemaType: PROTOBUF, schema: *schema21}
  - request: GET /schemas/ids/433?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: cbc275a1-6063-c0d9-a89f-a8c59708a3d3, schemaType: PROTOBUF, schema: *schema21}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema21}
    response: {subject: t-value, version: 1, id: 433, guid: cbc275a1-6063-c0d9-a89f-a8c59708a3d3, schemaType: PROTOBUF, schema: *schema21}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1}'
    message: db.Row
    java: 00000001b10008011201781801
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema22 |
        syntax = "proto3";
        package db;

        import "confluent/type/decimal.proto";

        message Row {
          int32 a = 1;
          string b = 2;
          int32 c = 3 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "int8"
              }
            ]
          }];
          confluent.type.Decimal d = 4 [(confluent.field_meta) = {
            params: [
              {
                value: "10",
                key: "precision"
              },
              {
                value: "2",
                key: "scale"
              }
            ]
          }];
        }
    response: {id: 434, version: 2, guid: 14ea8341-d830-0e50-2f07-2ac832c141e2, schemaType: PROTOBUF, schema: *schema22}
  - request: GET /schemas/ids/434?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 14ea8341-d830-0e50-2f07-2ac832c141e2, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema22}
    response: {subject: t-value, version: 2, id: 434, guid: 14ea8341-d830-0e50-2f07-2ac832c141e2, schemaType: PROTOBUF, schema: *schema22}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1}'
    message: db.Row
    java: 00000001b20008011201781801
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema22}
    response: {subject: t-value, version: 2, id: 434, guid: 14ea8341-d830-0e50-2f07-2ac832c141e2, schemaType: PROTOBUF, schema: *schema22}
  - request: GET /schemas/ids/434?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 14ea8341-d830-0e50-2f07-2ac832c141e2, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema22}
    response: {subject: t-value, version: 2, id: 434, guid: 14ea8341-d830-0e50-2f07-2ac832c141e2, schemaType: PROTOBUF, schema: *schema22}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1}'
    message: db.Row
    java: 00000001b20008011201781801

connect-json-added-column:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema23 '{"type":"object","additionalProperties":false,"title":"db.Row","properties":{"a":{"connect.index":0,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int32"}]},"b":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"string"}]},"c":{"connect.index":2,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int8"}]}}}'
    response: {id: 435, version: 1, guid: a5ad0f9d-c1ab-0392-6655-9cfb9625c737, schemaType: JSON, schema: *schema23}
  - request: GET /schemas/ids/435?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: a5ad0f9d-c1ab-0392-6655-9cfb9625c737, schemaType: JSON, schema: *schema23}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema23}
    response: {subject: t-value, version: 1, id: 435, guid: a5ad0f9d-c1ab-0392-6655-9cfb9625c737, schemaType: JSON, schema: *schema23}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1}'
    java: 00000001b37b2261223a312c2262223a2278222c2263223a317d
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema24 '{"type":"object","additionalProperties":false,"title":"db.Row","properties":{"a":{"connect.index":0,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int32"}]},"b":{"connect.index":1,"oneOf":[{"type":"null"},{"type":"string"}]},"c":{"connect.index":2,"oneOf":[{"type":"null"},{"type":"integer","connect.type":"int8"}]},"d":{"connect.index":3,"oneOf":[{"type":"null"},{"type":"string","title":"org.apache.kafka.connect.data.Decimal","connect.version":1,"connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"10"}}]}}}'
    response: {id: 436, version: 2, guid: 322d3efc-df1c-6443-c9d1-1e7f249a4c51, schemaType: JSON, schema: *schema24}
  - request: GET /schemas/ids/436?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 322d3efc-df1c-6443-c9d1-1e7f249a4c51, schemaType: JSON, schema: *schema24}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema24}
    response: {subject: t-value, version: 2, id: 436, guid: 322d3efc-df1c-6443-c9d1-1e7f249a4c51, schemaType: JSON, schema: *schema24}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1, "d": null}'
    java: 00000001b47b2261223a312c2262223a2278222c2263223a312c2264223a6e756c6c7d
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: JSON, schema: *schema24}
    response: {subject: t-value, version: 2, id: 436, guid: 322d3efc-df1c-6443-c9d1-1e7f249a4c51, schemaType: JSON, schema: *schema24}
  - request: GET /schemas/ids/436?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 322d3efc-df1c-6443-c9d1-1e7f249a4c51, schemaType: JSON, schema: *schema24}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema24}
    response: {subject: t-value, version: 2, id: 436, guid: 322d3efc-df1c-6443-c9d1-1e7f249a4c51, schemaType: JSON, schema: *schema24}
  - record: value
    json: '{"a": 1, "b": "x", "c": 1, "d": null}'
    java: 00000001b47b2261223a312c2262223a2278222c2263223a312c2264223a6e756c6c7d

connect-avro-names-with-hyphens:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: AVRO
      schema: &schema25 '{"type":"record","name":"Value","namespace":"my_db.public","fields":[{"name":"order_id","type":"int"}],"connect.name":"my-db.public.Value"}'
    response: {id: 437, version: 1, guid: c81dbcf4-7115-c6df-c89b-8d2aad7e27dd, schemaType: AVRO, schema: *schema25}
  - request: GET /schemas/ids/437?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: c81dbcf4-7115-c6df-c89b-8d2aad7e27dd, schemaType: AVRO, schema: *schema25}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: AVRO, schema: *schema25}
    response: {subject: t-value, version: 1, id: 437, guid: c81dbcf4-7115-c6df-c89b-8d2aad7e27dd, schemaType: AVRO, schema: *schema25}
  - record: value
    json: '{"order_id": 1}'
    java: 00000001b502

connect-json-numeric-decimals:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: JSON
      schema: &schema26 '{"type":"object","title":"db.Row","properties":{"price":{"type":"number","title":"org.apache.kafka.connect.data.Decimal","connect.index":0,"connect.version":1,"connect.type":"bytes","connect.parameters":{"scale":"2","connect.decimal.precision":"10"}}}}'
    response: {id: 438, version: 1, guid: efd7e7e0-879f-df40-5a87-1c35abd3b1cc, schemaType: JSON, schema: *schema26}
  - request: GET /schemas/ids/438?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: efd7e7e0-879f-df40-5a87-1c35abd3b1cc, schemaType: JSON, schema: *schema26}
  - request: POST /subjects/t-value?normalize=false&deleted=true
    body: {schemaType: JSON, schema: *schema26}
    response: {subject: t-value, version: 1, id: 438, guid: efd7e7e0-879f-df40-5a87-1c35abd3b1cc, schemaType: JSON, schema: *schema26}
  - record: value
    json: '{"price": 19.90}'
    java: 00000001b67b227072696365223a31392e39307d
