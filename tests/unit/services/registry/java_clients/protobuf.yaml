protobuf-class-scalars:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema1 |
        syntax = "proto3";
        package scalars;

        message All {
          int32 a = 1;
          int64 b = 2;
          uint32 c = 3;
          uint64 d = 4;
          sint32 e = 5;
          sint64 f = 6;
          fixed32 g = 7;
          fixed64 h = 8;
          sfixed32 i = 9;
          sfixed64 j = 10;
          float k = 11;
          double l = 12;
          bool m = 13;
          string n = 14;
          bytes o = 15;
          repeated int32 p = 16;
          .scalars.Tier q = 17;
        }
        enum Tier {
          NONE = 0;
          GOLD = 1;
        }
    response: {id: 332, version: 1, guid: 631dc8ab-2c34-0a73-691b-5ad0c7072d55, schemaType: PROTOBUF, schema: *schema1}
  - request: GET /schemas/ids/332?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 631dc8ab-2c34-0a73-691b-5ad0c7072d55, schemaType: PROTOBUF, schema: *schema1}
  - record: value
    json: '{"a": -1, "b": "-9223372036854775808", "c": 4294967295, "d": "18446744073709551615", "e": -2, "f": "-3", "g": 4, "h": "5", "i": -6, "j": "-7", "k": 0.1, "l": "NaN", "m": true, "n": "é😀", "o": "AP8=", "p": [1, -1], "q": "GOLD"}'
    message: scalars.All
    java: 000000014c0008ffffffffffffffffff01108080808080808080800118ffffffff0f20ffffffffffffffffff01280330053d040000004105000000000000004dfaffffff51f9ffffffffffffff5dcdcccc3d61000000000000f87f68017206c3a9f09f98807a0200ff82010b01ffffffffffffffffff01880101
  - record: value
    json: '{}'
    message: scalars.All
    java: 000000014c00
  - record: value
    json: '{"q": 9}'
    message: scalars.All
    java: 000000014c00880109

protobuf-class-maps:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema2 |
        syntax = "proto3";
        package maps;

        message Stock {
          string name = 1;
          repeated .maps.Stock.CountsEntry counts = 2;
          repeated .maps.Stock.ItemsByIdEntry items_by_id = 3;
          repeated .maps.Stock.TiersEntry tiers = 4;

          message CountsEntry {
            option map_entry = true;
          
            string key = 1;
            int32 value = 2;
          }
          message ItemsByIdEntry {
            option map_entry = true;
          
            int64 key = 1;
            .maps.Item value = 2;
          }
          message TiersEntry {
            option map_entry = true;
          
            bool key = 1;
            .maps.Tier value = 2;
          }
        }
        message Item {
          string sku = 1;
        }
        enum Tier {
          NONE = 0;
          GOLD = 1;
        }
    response: {id: 333, version: 1, guid: ca70caea-e472-ec53-e53b-94d87313c885, schemaType: PROTOBUF, schema: *schema2}
  - request: GET /schemas/ids/333?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: ca70caea-e472-ec53-e53b-94d87313c885, schemaType: PROTOBUF, schema: *schema2}
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 000000014d000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 000000014d000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001
  - record: value
    json: '{"sku": "x"}'
    message: maps.Item
    java: 000000014d02020a0178

protobuf-dynamic-maps:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema3 |
        syntax = "proto3";
        package maps;

        message Stock {
          string name = 1;
          repeated countsEntry counts = 2;
          repeated ItemsByIdEntry items_by_id = 3;
          repeated tiersEntry tiers = 4;

          message countsEntry {
            option map_entry = true;
          
            string key = 1;
            int32 value = 2;
          }
          message ItemsByIdEntry {
            option map_entry = true;
          
            int64 key = 1;
            Item value = 2;
          }
          message tiersEntry {
            option map_entry = true;
          
            bool key = 1;
            Tier value = 2;
          }
        }
        message Item {
          string sku = 1;
        }
        enum Tier {
          NONE = 0;
          GOLD = 1;
        }
    response: {id: 334, version: 1, guid: 36c9dbcb-1671-1990-0ae3-6bcd569cb7b2, schemaType: PROTOBUF, schema: *schema3}
  - request: GET /schemas/ids/334?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 36c9dbcb-1671-1990-0ae3-6bcd569cb7b2, schemaType: PROTOBUF, schema: *schema3}
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 000000014e000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 000000014e000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001

protobuf-class-maps-lookup:
  unlike_confluent: Confluent does not find the registered text by the generated class's spelling, unless both are normalized.
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema5 |
        syntax = "proto3";
        package maps;
        message Stock { string name = 1; map<string, int32> counts = 2; map<int64, Item> items_by_id = 3; map<bool, Tier> tiers = 4; }
        message Item { string sku = 1; }
        enum Tier { NONE = 0; GOLD = 1; }
      schemaType: PROTOBUF
    response: {id: 1, version: 1, guid: 20d6e753-750d-db7b-039b-60b8b124c859}
  - request: GET /associations/resources/-/t?resourceType=topic&associationType=value
    response: {error_code: 404}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema2}
    response:
      subject: t-value
      version: 1
      id: 1
      guid: 20d6e753-750d-db7b-039b-60b8b124c859
      schemaType: PROTOBUF
      schema: &schema4 |
        syntax = "proto3";
        package maps;

        message Stock {
          string name = 1;
          map<string, int32> counts = 2;
          map<int64, Item> items_by_id = 3;
          map<bool, Tier> tiers = 4;
        }

        message Item {
          string sku = 1;
        }

        enum Tier {
          NONE = 0;
          GOLD = 1;
        }
  - request: GET /schemas/ids/1?fetchMaxId=false&subject=t-value
    response: {guid: 20d6e753-750d-db7b-039b-60b8b124c859, schemaType: PROTOBUF, schema: *schema4}
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 0000000001000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 0000000001000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema2}
    response: {id: 1, version: 1, guid: 20d6e753-750d-db7b-039b-60b8b124c859}
  - request: GET /schemas/ids/1?fetchMaxId=false&subject=t-value
    response: {guid: 20d6e753-750d-db7b-039b-60b8b124c859, schemaType: PROTOBUF, schema: *schema4}
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 0000000001000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 0000000001000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001

protobuf-class-maps-lookup-normalize:
  steps:
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schema: *schema5, schemaType: PROTOBUF}
    response:
      id: 337
      version: 1
      guid: b49466e7-7040-d4dc-4f81-7fc0f1a735c2
      schemaType: PROTOBUF
      schema: &schema6 |
        syntax = "proto3";
        package maps;

        message Stock {
          string name = 1;
          map<string, int32> counts = 2;
          map<int64, .maps.Item> items_by_id = 3;
          map<bool, .maps.Tier> tiers = 4;
        }
        message Item {
          string sku = 1;
        }
        enum Tier {
          NONE = 0;
          GOLD = 1;
        }
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema2}
    response: {subject: t-value, version: 1, id: 337, guid: b49466e7-7040-d4dc-4f81-7fc0f1a735c2, schemaType: PROTOBUF, schema: *schema6}
  - request: GET /schemas/ids/337?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: b49466e7-7040-d4dc-4f81-7fc0f1a735c2, schemaType: PROTOBUF, schema: *schema6}
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 0000000151000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 0000000151000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001

protobuf-class-maps-then-text:
  unlike_confluent: Confluent makes a second version of the text with `map<>`, although it has the same schema with declared entry types.
  steps:
  - request: GET /associations/resources/-/t?resourceType=topic&associationType=value
    response: {error_code: 404}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema2}
    response: {id: 1, version: 1, guid: 2e3539dd-c590-20d3-484d-1ef5e597e9fd}
  - request: GET /schemas/ids/1?fetchMaxId=false&subject=t-value
    response:
      guid: 2e3539dd-c590-20d3-484d-1ef5e597e9fd
      schemaType: PROTOBUF
      schema: &schema7 |
        syntax = "proto3";
        package maps;

        message Stock {
          string name = 1;
          repeated CountsEntry counts = 2;
          repeated ItemsByIdEntry items_by_id = 3;
          repeated TiersEntry tiers = 4;
          message CountsEntry {
            option map_entry = true;
            string key = 1;
            int32 value = 2;
          }
          message ItemsByIdEntry {
            option map_entry = true;
            int64 key = 1;
            Item value = 2;
          }
          message TiersEntry {
            option map_entry = true;
            bool key = 1;
            Tier value = 2;
          }
        }

        message Item {
          string sku = 1;
        }

        enum Tier {
          NONE = 0;
          GOLD = 1;
        }
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 0000000001000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 0000000001000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001
  - request: POST /subjects/t-value/versions
    body: {schema: *schema5, schemaType: PROTOBUF}
    response: {id: 1, version: 1, guid: 2e3539dd-c590-20d3-484d-1ef5e597e9fd}
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 1, guid: 2e3539dd-c590-20d3-484d-1ef5e597e9fd, schemaType: PROTOBUF, schema: *schema7}
  - request: GET /schemas/ids/1?fetchMaxId=false&subject=t-value
    response: {guid: 2e3539dd-c590-20d3-484d-1ef5e597e9fd, schemaType: PROTOBUF, schema: *schema7}
  - record: value
    json: '{"name": "a", "counts": {"z": 0, "b": 2}, "items_by_id": {"-5": {"sku": "x"}}, "tiers": {"true": "GOLD"}}'
    message: maps.Stock
    java: 0000000001000a016112050a017a100012050a016210021a1008fbffffffffffffffff0112030a0178220408011001
    logctl: 0000000001000a016112050a0162100212050a017a10001a1008fbffffffffffffffff0112030a0178220408011001

protobuf-class-map-before-nested:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema8 |
        syntax = "proto3";
        package nested;

        message Event {
          repeated .nested.Event.LabelsEntry labels = 1;
          repeated .nested.Event.CountsEntry counts = 2;
          .nested.Event.Created created = 3;

          message LabelsEntry {
            option map_entry = true;
          
            string key = 1;
            string value = 2;
          }
          message Created {
            string who = 1;
          }
          message CountsEntry {
            option map_entry = true;
          
            string key = 1;
            int32 value = 2;
          }
          message Cancelled {
            string reason = 1;
          
            message Detail {
              int32 code = 1;
            }
          }
        }
    response: {id: 340, version: 1, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - request: GET /schemas/ids/340?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 00000001540400020a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 00000001540400060a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 0000000154060006000803

protobuf-dynamic-map-before-nested:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema9 |
        syntax = "proto3";
        package nested;

        message Event {
          repeated labelsEntry labels = 1;
          repeated countsEntry counts = 2;
          Created created = 3;

          message Created {
            string who = 1;
          }
          message Cancelled {
            string reason = 1;
          
            message Detail {
              int32 code = 1;
            }
          }
          message labelsEntry {
            option map_entry = true;
          
            string key = 1;
            string value = 2;
          }
          message countsEntry {
            option map_entry = true;
          
            string key = 1;
            int32 value = 2;
          }
        }
    response: {id: 341, version: 1, guid: 0caf9fa9-2e2a-f61c-b648-d290563cc8c0, schemaType: PROTOBUF, schema: *schema9}
  - request: GET /schemas/ids/341?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0caf9fa9-2e2a-f61c-b648-d290563cc8c0, schemaType: PROTOBUF, schema: *schema9}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 00000001550400000a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 00000001550400020a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 0000000155060002000803

protobuf-class-map-before-nested-latest-version:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema11 |
        syntax = "proto3";
        package nested;
        message Event {
          map<string, string> labels = 1;
          message Created { string who = 1; }
          map<string, int32> counts = 2;
          message Cancelled { string reason = 1; message Detail { int32 code = 1; } }
          Created created = 3;
        }
      schemaType: PROTOBUF
    response:
      id: 342
      version: 1
      guid: 1669600d-1c67-0c33-efaf-76720f43a5ab
      schemaType: PROTOBUF
      schema: &schema10 |
        syntax = "proto3";
        package nested;

        message Event {
          map<string, string> labels = 1;
          map<string, int32> counts = 2;
          Created created = 3;

          message Created {
            string who = 1;
          }
          message Cancelled {
            string reason = 1;
          
            message Detail {
              int32 code = 1;
            }
          }
        }
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 342, guid: 1669600d-1c67-0c33-efaf-76720f43a5ab, schemaType: PROTOBUF, schema: *schema10}
  - request: GET /schemas/ids/342?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 1669600d-1c67-0c33-efaf-76720f43a5ab, schemaType: PROTOBUF, schema: *schema10}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 00000001560400000a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 00000001560400020a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 0000000156060002000803

protobuf-class-map-before-nested-lookup:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema11, schemaType: PROTOBUF}
    response: {id: 450, version: 1, guid: 1669600d-1c67-0c33-efaf-76720f43a5ab, schemaType: PROTOBUF, schema: *schema10}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema8}
    response: {error_code: 40403}

protobuf-class-map-before-nested-register-again:
  steps:
  - request: POST /subjects/t-value/versions
    body: {schema: *schema11, schemaType: PROTOBUF}
    response: {id: 344, version: 1, guid: 1669600d-1c67-0c33-efaf-76720f43a5ab, schemaType: PROTOBUF, schema: *schema10}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema8}
    response: {id: 345, version: 2, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - request: GET /schemas/ids/345?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 00000001590400020a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 00000001590400060a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 0000000159060006000803

protobuf-class-map-before-nested-normalize:
  steps:
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schemaType: PROTOBUF, schema: *schema8}
    response:
      id: 346
      version: 1
      guid: 8e37ea67-d38e-074c-0ba1-d775510e2279
      schemaType: PROTOBUF
      schema: &schema12 |
        syntax = "proto3";
        package nested;

        message Event {
          map<string, string> labels = 1;
          map<string, int32> counts = 2;
          .nested.Event.Created created = 3;

          message Created {
            string who = 1;
          }
          message Cancelled {
            string reason = 1;
          
            message Detail {
              int32 code = 1;
            }
          }
        }
  - request: GET /schemas/ids/346?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 8e37ea67-d38e-074c-0ba1-d775510e2279, schemaType: PROTOBUF, schema: *schema12}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 000000015a0400000a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 000000015a0400020a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 000000015a060002000803

protobuf-class-map-before-nested-lookup-normalize:
  steps:
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schema: *schema11, schemaType: PROTOBUF}
    response: {id: 347, version: 1, guid: 8e37ea67-d38e-074c-0ba1-d775510e2279, schemaType: PROTOBUF, schema: *schema12}
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema8}
    response: {subject: t-value, version: 1, id: 347, guid: 8e37ea67-d38e-074c-0ba1-d775510e2279, schemaType: PROTOBUF, schema: *schema12}
  - request: GET /schemas/ids/347?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 8e37ea67-d38e-074c-0ba1-d775510e2279, schemaType: PROTOBUF, schema: *schema12}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 000000015b0400000a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 000000015b0400020a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 000000015b060002000803

protobuf-class-map-before-nested-id-in-header:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema8}
    response: {id: 348, version: 1, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - request: GET /schemas/guids/0dae4ccd-70fc-28f2-d251-7a9c76483682
    response: {guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - request: GET /schemas/guids/0dae4ccd-70fc-28f2-d251-7a9c76483682/ids
    client: logctl
    response:
    - context: .
      id: 348
  - request: GET /schemas/ids/348
    client: logctl
    response: {subject: t-value, version: 1, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 0a03626f62
    header: 010dae4ccd70fc28f2d2517a9c76483682040002
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 0a046c617465
    header: 010dae4ccd70fc28f2d2517a9c76483682040006
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 0803
    header: 010dae4ccd70fc28f2d2517a9c7648368206000600

protobuf-class-map-before-nested-as-descriptor:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: CgdkZWZhdWx0EgZuZXN0ZWQioAIKBUV2ZW50EikKBmxhYmVscxgBIAMoCzIZLm5lc3RlZC5FdmVudC5MYWJlbHNFbnRyeRIpCgZjb3VudHMYAiADKAsyGS5uZXN0ZWQuRXZlbnQuQ291bnRzRW50cnkSJAoHY3JlYXRlZBgDKAsyFS5uZXN0ZWQuRXZlbnQuQ3JlYXRlZBopCgtMYWJlbHNFbnRyeRIJCgNrZXkYASgJEgsKBXZhbHVlGAIoCToCOAEaFAoHQ3JlYXRlZBIJCgN3aG8YASgJGikKC0NvdW50c0VudHJ5EgkKA2tleRgBKAkSCwoFdmFsdWUYAigFOgI4ARovCglDYW5jZWxsZWQSDAoGcmVhc29uGAEoCRoUCgZEZXRhaWwSCgoEY29kZRgBKAViBnByb3RvMw==
    response: {id: 349, version: 1, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - request: GET /schemas/ids/349?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0dae4ccd-70fc-28f2-d251-7a9c76483682, schemaType: PROTOBUF, schema: *schema8}
  - record: value
    json: '{"who": "bob"}'
    message: nested.Event.Created
    java: 000000015d0400020a03626f62
  - record: value
    json: '{"reason": "late"}'
    message: nested.Event.Cancelled
    java: 000000015d0400060a046c617465
  - record: value
    json: '{"code": 3}'
    message: nested.Event.Cancelled.Detail
    java: 000000015d060006000803

protobuf-class-imports:
  steps:
  - request: POST /subjects/currency.proto/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema13 |
        syntax = "proto3";
        package currency;

        enum Code {
          NONE = 0;
          EUR = 1;
        }
    response: {id: 350, version: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/currency.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {subject: currency.proto, version: 1, id: 350, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: currency.proto, subject: currency.proto, version: 1}
      schema: &schema14 |
        syntax = "proto3";
        package money;

        import "currency.proto";

        message Money {
          int64 cents = 1;
          .currency.Code code = 2;
        }
    response: {id: 351, version: 1, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 350, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response: {subject: money.proto, version: 1, id: 351, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: money.proto, subject: money.proto, version: 1}
      - {name: currency.proto, subject: currency.proto, version: 1}
      schema: &schema15 |
        syntax = "proto3";
        package bills;

        import "money.proto";
        import "currency.proto";

        message Bill {
          .money.Money sum = 1;
          repeated .bills.Bill.PartsEntry parts = 2;
          .currency.Code code = 3;

          message PartsEntry {
            option map_entry = true;
          
            string key = 1;
            .money.Money value = 2;
          }
        }
    response: {id: 352, version: 1, guid: 38033499-7514-7676-d71c-87e5deb841f4, schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema15}
  - request: GET /subjects/money.proto/versions/1?deleted=true
    response: {subject: money.proto, version: 1, id: 351, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: GET /schemas/ids/352?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 38033499-7514-7676-d71c-87e5deb841f4, schemaType: PROTOBUF, schema: *schema15, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}]}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 350, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - record: value
    json: '{"sum": {"cents": "5", "code": "EUR"}, "parts": {"tax": {"cents": "1"}}, "code": "EUR"}'
    message: bills.Bill
    java: 0000000160000a040805100112090a03746178120208011801

protobuf-class-imports-lookup:
  unlike_confluent: Confluent does not find the registered text by the generated class's spelling, unless both are normalized.
  steps:
  - request: POST /subjects/currency.proto/versions
    body:
      schema: &schema18 |
        syntax = "proto3";
        package currency;
        enum Code { NONE = 0; EUR = 1; }
      schemaType: PROTOBUF
    response: {id: 1, version: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3}
  - request: POST /subjects/money.proto/versions
    body:
      schema: &schema19 |
        syntax = "proto3";
        package money;
        import "currency.proto";
        message Money { int64 cents = 1; currency.Code code = 2; }
      schemaType: PROTOBUF
      references:
      - {name: currency.proto, subject: currency.proto, version: 1}
    response: {id: 2, version: 1, guid: 0380e657-f208-64d2-ce9d-c85165c71959}
  - request: POST /subjects/t-value/versions
    body:
      schema: &schema20 |
        syntax = "proto3";
        package bills;
        import "money.proto";
        import "currency.proto";
        message Bill { money.Money sum = 1; map<string, money.Money> parts = 2; currency.Code code = 3; }
      schemaType: PROTOBUF
      references:
      - {name: money.proto, subject: money.proto, version: 1}
      - {name: currency.proto, subject: currency.proto, version: 1}
    response: {id: 3, version: 1, guid: 0b5cd376-8b0d-7e69-a5a9-3d6154fe8b6c}
  - request: POST /subjects/currency.proto?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {subject: currency.proto, version: 1, id: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/currency.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {subject: currency.proto, version: 1, id: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response:
      subject: money.proto
      version: 1
      id: 2
      guid: 0380e657-f208-64d2-ce9d-c85165c71959
      schemaType: PROTOBUF
      references:
      - {name: currency.proto, subject: currency.proto, version: 1}
      schema: &schema16 |
        syntax = "proto3";
        package money;

        import "currency.proto";

        message Money {
          int64 cents = 1;
          currency.Code code = 2;
        }
  - request: POST /subjects/money.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response: {subject: money.proto, version: 1, id: 2, guid: 0380e657-f208-64d2-ce9d-c85165c71959, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema16}
  - request: GET /associations/resources/-/t?resourceType=topic&associationType=value
    response: {error_code: 404}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema15}
    response:
      subject: t-value
      version: 1
      id: 3
      guid: 0b5cd376-8b0d-7e69-a5a9-3d6154fe8b6c
      schemaType: PROTOBUF
      references:
      - {name: money.proto, subject: money.proto, version: 1}
      - {name: currency.proto, subject: currency.proto, version: 1}
      schema: &schema17 |
        syntax = "proto3";
        package bills;

        import "money.proto";
        import "currency.proto";

        message Bill {
          money.Money sum = 1;
          map<string, money.Money> parts = 2;
          currency.Code code = 3;
        }
  - request: GET /schemas/ids/3?fetchMaxId=false&subject=t-value
    response: {guid: 0b5cd376-8b0d-7e69-a5a9-3d6154fe8b6c, schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema17}
  - request: GET /subjects/money.proto/versions/1?deleted=true
    response: {subject: money.proto, version: 1, id: 2, guid: 0380e657-f208-64d2-ce9d-c85165c71959, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema16}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - record: value
    json: '{"sum": {"cents": "5", "code": "EUR"}, "parts": {"tax": {"cents": "1"}}, "code": "EUR"}'
    message: bills.Bill
    java: 0000000003000a040805100112090a03746178120208011801

protobuf-class-imports-latest-version:
  steps:
  - request: POST /subjects/currency.proto/versions
    body: {schema: *schema18, schemaType: PROTOBUF}
    response: {id: 356, version: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto/versions
    body: {schema: *schema19, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}]}
    response: {id: 357, version: 1, guid: 0380e657-f208-64d2-ce9d-c85165c71959, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema16}
  - request: POST /subjects/t-value/versions
    body: {schema: *schema20, schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}]}
    response: {id: 358, version: 1, guid: 0b5cd376-8b0d-7e69-a5a9-3d6154fe8b6c, schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema17}
  - request: GET /subjects/currency.proto/versions/latest
    response: {subject: currency.proto, version: 1, id: 356, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: GET /subjects/money.proto/versions/latest
    response: {subject: money.proto, version: 1, id: 357, guid: 0380e657-f208-64d2-ce9d-c85165c71959, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema16}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 356, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 358, guid: 0b5cd376-8b0d-7e69-a5a9-3d6154fe8b6c, schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema17}
  - request: GET /subjects/money.proto/versions/1?deleted=true
    response: {subject: money.proto, version: 1, id: 357, guid: 0380e657-f208-64d2-ce9d-c85165c71959, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema16}
  - request: GET /schemas/ids/358?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 0b5cd376-8b0d-7e69-a5a9-3d6154fe8b6c, schemaType: PROTOBUF, schema: *schema17, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}]}
  - record: value
    json: '{"sum": {"cents": "5", "code": "EUR"}, "parts": {"tax": {"cents": "1"}}, "code": "EUR"}'
    message: bills.Bill
    java: 0000000166000a040805100112090a03746178120208011801

protobuf-class-imports-normalize:
  steps:
  - request: POST /subjects/currency.proto/versions?normalize=true
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {id: 359, version: 1, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/currency.proto?normalize=true&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {subject: currency.proto, version: 1, id: 359, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto/versions?normalize=true
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response: {id: 360, version: 1, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 359, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto?normalize=true&deleted=true
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response: {subject: money.proto, version: 1, id: 360, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema15}
    response:
      id: 361
      version: 1
      guid: e64cf161-fbab-d8a2-3721-0fd50f256962
      schemaType: PROTOBUF
      references:
      - {name: currency.proto, subject: currency.proto, version: 1}
      - {name: money.proto, subject: money.proto, version: 1}
      schema: &schema21 |
        syntax = "proto3";
        package bills;

        import "currency.proto";
        import "money.proto";

        message Bill {
          .money.Money sum = 1;
          map<string, .money.Money> parts = 2;
          .currency.Code code = 3;
        }
  - request: GET /subjects/money.proto/versions/1?deleted=true
    response: {subject: money.proto, version: 1, id: 360, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: GET /schemas/ids/361?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: e64cf161-fbab-d8a2-3721-0fd50f256962, schemaType: PROTOBUF, schema: *schema21, references: [{name: currency.proto, subject: currency.proto, version: 1}, {name: money.proto, subject: money.proto, version: 1}]}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 359, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - record: value
    json: '{"sum": {"cents": "5", "code": "EUR"}, "parts": {"tax": {"cents": "1"}}, "code": "EUR"}'
    message: bills.Bill
    java: 0000000169000a040805100112090a03746178120208011801
  - request: POST /subjects/currency.proto?normalize=true&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {subject: currency.proto, version: 1, id: 359, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/currency.proto?normalize=true&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema13}
    response: {subject: currency.proto, version: 1, id: 359, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: POST /subjects/money.proto?normalize=true&deleted=false
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response: {subject: money.proto, version: 1, id: 360, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: POST /subjects/money.proto?normalize=true&deleted=true
    body: {schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
    response: {subject: money.proto, version: 1, id: 360, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: PROTOBUF, references: [{name: money.proto, subject: money.proto, version: 1}, {name: currency.proto, subject: currency.proto, version: 1}], schema: *schema15}
    response: {subject: t-value, version: 1, id: 361, guid: e64cf161-fbab-d8a2-3721-0fd50f256962, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}, {name: money.proto, subject: money.proto, version: 1}], schema: *schema21}
  - request: GET /schemas/ids/361?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: e64cf161-fbab-d8a2-3721-0fd50f256962, schemaType: PROTOBUF, schema: *schema21, references: [{name: currency.proto, subject: currency.proto, version: 1}, {name: money.proto, subject: money.proto, version: 1}]}
  - request: GET /subjects/currency.proto/versions/1?deleted=true
    response: {subject: currency.proto, version: 1, id: 359, guid: 66e2454f-56e4-70f9-a52e-1c050a2116a3, schemaType: PROTOBUF, schema: *schema13}
  - request: GET /subjects/money.proto/versions/1?deleted=true
    response: {subject: money.proto, version: 1, id: 360, guid: 8f19a59f-844c-f925-265d-7c9585c04bf8, schemaType: PROTOBUF, references: [{name: currency.proto, subject: currency.proto, version: 1}], schema: *schema14}
  - record: value
    json: '{"sum": {"cents": "5", "code": "EUR"}, "parts": {"tax": {"cents": "1"}}, "code": "EUR"}'
    message: bills.Bill
    java: 0000000169000a040805100112090a03746178120208011801

protobuf-class-public-import-in-a-folder:
  steps:
  - request: POST /subjects/lib%2Fbase.proto/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema22 |
        syntax = "proto3";
        package lib;

        message Id {
          string text = 1;
        }
    response: {id: 362, version: 1, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/lib%2Fbase.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema22}
    response: {subject: lib/base.proto, version: 1, id: 362, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/lib%2Fall.proto/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: lib/base.proto, subject: lib/base.proto, version: 1}
      schema: &schema23 |
        syntax = "proto3";
        package lib;

        import public "lib/base.proto";
    response: {id: 363, version: 1, guid: b2e1f47b-3cf8-07b9-1d73-23def36cee26, schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib/base.proto, version: 1}], schema: *schema23}
  - request: GET /subjects/lib%2Fbase.proto/versions/1?deleted=true
    response: {subject: lib/base.proto, version: 1, id: 362, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/lib%2Fall.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib/base.proto, version: 1}], schema: *schema23}
    response: {subject: lib/all.proto, version: 1, id: 363, guid: b2e1f47b-3cf8-07b9-1d73-23def36cee26, schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib/base.proto, version: 1}], schema: *schema23}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: lib/all.proto, subject: lib/all.proto, version: 1}
      schema: &schema24 |
        syntax = "proto3";
        package users;

        import "lib/all.proto";

        message User {
          .lib.Id id = 1;
        }
    response: {id: 364, version: 1, guid: 379dc520-57d5-c287-35c9-e1b3da2dd289, schemaType: PROTOBUF, references: [{name: lib/all.proto, subject: lib/all.proto, version: 1}], schema: *schema24}
  - request: GET /subjects/lib%2Fall.proto/versions/1?deleted=true
    response: {subject: lib/all.proto, version: 1, id: 363, guid: b2e1f47b-3cf8-07b9-1d73-23def36cee26, schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib/base.proto, version: 1}], schema: *schema23}
  - request: GET /schemas/ids/364?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 379dc520-57d5-c287-35c9-e1b3da2dd289, schemaType: PROTOBUF, schema: *schema24, references: [{name: lib/all.proto, subject: lib/all.proto, version: 1}]}
  - request: GET /subjects/lib%2Fbase.proto/versions/1?deleted=true
    response: {subject: lib/base.proto, version: 1, id: 362, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - record: value
    json: '{"id": {"text": "x"}}'
    message: users.User
    java: 000000016c000a030a0178

protobuf-class-qualified-reference-subjects:
  steps:
  - request: POST /subjects/lib.base/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema22}
    response: {id: 365, version: 1, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/lib.base?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema22}
    response: {subject: lib.base, version: 1, id: 365, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/lib.all/versions?normalize=false
    body: {schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib.base, version: 1}], schema: *schema23}
    response: {id: 366, version: 1, guid: ff0e2e6b-6b0a-26a4-5b73-91229c719180, schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib.base, version: 1}], schema: *schema23}
  - request: GET /subjects/lib.base/versions/1?deleted=true
    response: {subject: lib.base, version: 1, id: 365, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - request: POST /subjects/lib.all?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib.base, version: 1}], schema: *schema23}
    response: {subject: lib.all, version: 1, id: 366, guid: ff0e2e6b-6b0a-26a4-5b73-91229c719180, schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib.base, version: 1}], schema: *schema23}
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: PROTOBUF, references: [{name: lib/all.proto, subject: lib.all, version: 1}], schema: *schema24}
    response: {id: 367, version: 1, guid: f354a042-5662-b7b9-07ad-76b873bcc155, schemaType: PROTOBUF, references: [{name: lib/all.proto, subject: lib.all, version: 1}], schema: *schema24}
  - request: GET /subjects/lib.all/versions/1?deleted=true
    response: {subject: lib.all, version: 1, id: 366, guid: ff0e2e6b-6b0a-26a4-5b73-91229c719180, schemaType: PROTOBUF, references: [{name: lib/base.proto, subject: lib.base, version: 1}], schema: *schema23}
  - request: GET /schemas/ids/367?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: f354a042-5662-b7b9-07ad-76b873bcc155, schemaType: PROTOBUF, schema: *schema24, references: [{name: lib/all.proto, subject: lib.all, version: 1}]}
  - request: GET /subjects/lib.base/versions/1?deleted=true
    response: {subject: lib.base, version: 1, id: 365, guid: c1597a61-d335-4beb-bea4-d3fdf52f146a, schemaType: PROTOBUF, schema: *schema22}
  - record: value
    json: '{"id": {"text": "x"}}'
    message: users.User
    java: 000000016f000a030a0178

protobuf-class-oneof-and-optional:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema25 |
        syntax = "proto3";
        package oneofs;

        message Pay {
          optional int32 tip = 2;
          string note = 3;
          optional string memo = 6;

          oneof how {
            string card = 1;
            int32 cash = 4;
            .oneofs.Pay split = 5;
          }
        }
    response: {id: 368, version: 1, guid: 1be11797-1986-5e70-6ce6-baeeb1b9a93c, schemaType: PROTOBUF, schema: *schema25}
  - request: GET /schemas/ids/368?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 1be11797-1986-5e70-6ce6-baeeb1b9a93c, schemaType: PROTOBUF, schema: *schema25}
  - record: value
    json: '{"cash": 0, "tip": 0}'
    message: oneofs.Pay
    java: '00000001700010002000'
  - record: value
    json: '{"split": {"card": ""}, "note": "n"}'
    message: oneofs.Pay
    java: 0000000170001a016e2a020a00

protobuf-class-oneof-and-optional-lookup:
  unlike_confluent: Confluent does not find the registered text by the generated class's spelling, unless both are normalized.
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: |
        syntax = "proto3";
        package oneofs;
        message Pay { oneof how { string card = 1; int32 cash = 4; Pay split = 5; } optional int32 tip = 2; string note = 3; optional string memo = 6; }
      schemaType: PROTOBUF
    response: {id: 1, version: 1, guid: c48b1cf7-e0f6-1026-36af-dfeb95d8b6ee}
  - request: GET /associations/resources/-/t?resourceType=topic&associationType=value
    response: {error_code: 404}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema25}
    response:
      subject: t-value
      version: 1
      id: 1
      guid: c48b1cf7-e0f6-1026-36af-dfeb95d8b6ee
      schemaType: PROTOBUF
      schema: &schema26 |
        syntax = "proto3";
        package oneofs;

        message Pay {
          oneof how {
            string card = 1;
            int32 cash = 4;
            Pay split = 5;
          }
          optional int32 tip = 2;
          string note = 3;
          optional string memo = 6;
        }
  - request: GET /schemas/ids/1?fetchMaxId=false&subject=t-value
    response: {guid: c48b1cf7-e0f6-1026-36af-dfeb95d8b6ee, schemaType: PROTOBUF, schema: *schema26}
  - record: value
    json: '{"cash": 0, "tip": 0}'
    message: oneofs.Pay
    java: '00000000010010002000'

protobuf-class-well-known-types:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema27 |
        syntax = "proto3";
        package known;

        import "google/protobuf/timestamp.proto";
        import "google/protobuf/duration.proto";
        import "google/protobuf/wrappers.proto";
        import "google/protobuf/struct.proto";
        import "google/protobuf/any.proto";
        import "google/protobuf/field_mask.proto";
        import "google/protobuf/empty.proto";

        message Kinds {
          .google.protobuf.Timestamp at = 1;
          .google.protobuf.Duration span = 2;
          .google.protobuf.Int64Value count = 3;
          .google.protobuf.Struct free = 4;
          .google.protobuf.Any any = 5;
          .google.protobuf.FieldMask mask = 6;
          .google.protobuf.Empty none = 7;
        }
        message Inner {
          int32 n = 1;
        }
    response: {id: 370, version: 1, guid: 9f8796c5-c930-8580-7c3f-0a20179d9268, schemaType: PROTOBUF, schema: *schema27}
  - request: GET /schemas/ids/370?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 9f8796c5-c930-8580-7c3f-0a20179d9268, schemaType: PROTOBUF, schema: *schema27}
  - record: value
    json: '{"at": "2026-01-31T12:00:00.000000001Z", "span": "-1.500s", "count": "0", "free": {"a": [1.5, null, "x", true]}, "any": {"@type": "type.googleapis.com/known.Inner", "n": 1}, "mask": "at,span", "none": {}}'
    message: known.Kinds
    java: 0000000172000a0808c0ddf7cb061001121608ffffffffffffffffff011080b6ca91feffffffff011a0022210a1f0a0161121a32180a0911000000000000f83f0a0208000a031a01780a0220012a250a1f747970652e676f6f676c65617069732e636f6d2f6b6e6f776e2e496e6e657212020801320a0a0261740a047370616e3a00

protobuf-class-well-known-types-lookup:
  unlike_confluent: Confluent does not find the registered text by the generated class's spelling, unless both are normalized.
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: |
        syntax = "proto3";
        package known;
        import "google/protobuf/timestamp.proto";
        import "google/protobuf/duration.proto";
        import "google/protobuf/wrappers.proto";
        import "google/protobuf/struct.proto";
        import "google/protobuf/any.proto";
        import "google/protobuf/field_mask.proto";
        import "google/protobuf/empty.proto";
        message Kinds { google.protobuf.Timestamp at = 1; google.protobuf.Duration span = 2; google.protobuf.Int64Value count = 3; google.protobuf.Struct free = 4; google.protobuf.Any any = 5; google.protobuf.FieldMask mask = 6; google.protobuf.Empty none = 7; }
        message Inner { int32 n = 1; }
      schemaType: PROTOBUF
    response: {id: 1, version: 1, guid: 760b64a4-484d-4095-401f-8dcda7d0aa8e}
  - request: GET /associations/resources/-/t?resourceType=topic&associationType=value
    response: {error_code: 404}
  - request: POST /subjects/t-value?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema27}
    response:
      subject: t-value
      version: 1
      id: 1
      guid: 760b64a4-484d-4095-401f-8dcda7d0aa8e
      schemaType: PROTOBUF
      schema: &schema28 |
        syntax = "proto3";
        package known;

        import "google/protobuf/timestamp.proto";
        import "google/protobuf/duration.proto";
        import "google/protobuf/wrappers.proto";
        import "google/protobuf/struct.proto";
        import "google/protobuf/any.proto";
        import "google/protobuf/field_mask.proto";
        import "google/protobuf/empty.proto";

        message Kinds {
          google.protobuf.Timestamp at = 1;
          google.protobuf.Duration span = 2;
          google.protobuf.Int64Value count = 3;
          google.protobuf.Struct free = 4;
          google.protobuf.Any any = 5;
          google.protobuf.FieldMask mask = 6;
          google.protobuf.Empty none = 7;
        }

        message Inner {
          int32 n = 1;
        }
  - request: GET /schemas/ids/1?fetchMaxId=false&subject=t-value
    response: {guid: 760b64a4-484d-4095-401f-8dcda7d0aa8e, schemaType: PROTOBUF, schema: *schema28}
  - record: value
    json: '{"at": "2026-01-31T12:00:00.000000001Z", "span": "-1.500s", "count": "0", "free": {"a": [1.5, null, "x", true]}, "any": {"@type": "type.googleapis.com/known.Inner", "n": 1}, "mask": "at,span", "none": {}}'
    message: known.Kinds
    java: 0000000001000a0808c0ddf7cb061001121608ffffffffffffffffff011080b6ca91feffffffff011a0022210a1f0a0161121a32180a0911000000000000f83f0a0208000a031a01780a0220012a250a1f747970652e676f6f676c65617069732e636f6d2f6b6e6f776e2e496e6e657212020801320a0a0261740a047370616e3a00

protobuf-class-well-known-types-as-references:
  steps:
  - request: POST /subjects/google%2Fprotobuf%2Ftimestamp.proto/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema29 |
        syntax = "proto3";
        package google.protobuf;

        option java_package = "com.google.protobuf";
        option java_outer_classname = "TimestampProto";
        option java_multiple_files = true;
        option go_package = "google.golang.org/protobuf/types/known/timestamppb";
        option cc_enable_arenas = true;
        option objc_class_prefix = "GPB";
        option csharp_namespace = "Google.Protobuf.WellKnownTypes";

        message Timestamp {
          int64 seconds = 1 [json_name = "seconds"];
          int32 nanos = 2 [json_name = "nanos"];
        }
    response: {id: 372, version: 1, guid: 95114fce-a2b6-107e-56c9-8aa75a4c036c, schemaType: PROTOBUF, schema: *schema29}
  - request: POST /subjects/google%2Fprotobuf%2Ftimestamp.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema29}
    response: {subject: google/protobuf/timestamp.proto, version: 1, id: 372, guid: 95114fce-a2b6-107e-56c9-8aa75a4c036c, schemaType: PROTOBUF, schema: *schema29}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: google/protobuf/timestamp.proto, subject: google/protobuf/timestamp.proto, version: 1}
      schema: &schema30 |
        syntax = "proto3";
        package stamps;

        import "google/protobuf/timestamp.proto";

        message Stamp {
          .google.protobuf.Timestamp at = 1;
        }
    response: {id: 373, version: 1, guid: 25e75c56-bd57-a433-7eef-ac39423a2dd2, schemaType: PROTOBUF, references: [{name: google/protobuf/timestamp.proto, subject: google/protobuf/timestamp.proto, version: 1}], schema: *schema30}
  - request: GET /subjects/google%2Fprotobuf%2Ftimestamp.proto/versions/1?deleted=true
    response: {subject: google/protobuf/timestamp.proto, version: 1, id: 372, guid: 95114fce-a2b6-107e-56c9-8aa75a4c036c, schemaType: PROTOBUF, schema: *schema29}
  - request: GET /schemas/ids/373?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 25e75c56-bd57-a433-7eef-ac39423a2dd2, schemaType: PROTOBUF, schema: *schema30, references: [{name: google/protobuf/timestamp.proto, subject: google/protobuf/timestamp.proto, version: 1}]}
  - record: value
    json: '{"at": "2026-01-31T12:00:00Z"}'
    message: stamps.Stamp
    java: 0000000175000a0608c0ddf7cb06

protobuf-class-google-and-confluent-types:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema31 |
        syntax = "proto3";
        package common;

        import "google/type/date.proto";
        import "google/type/money.proto";
        import "confluent/type/decimal.proto";

        message Sale {
          .google.type.Date day = 1;
          .google.type.Money price = 2;
          .confluent.type.Decimal rate = 3;
        }
    response: {id: 374, version: 1, guid: 9b1e1cc4-dae4-a04f-82bf-6cfc5d50e5ae, schemaType: PROTOBUF, schema: *schema31}
  - request: GET /schemas/ids/374?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 9b1e1cc4-dae4-a04f-82bf-6cfc5d50e5ae, schemaType: PROTOBUF, schema: *schema31}
  - record: value
    json: '{"day": {"year": 2026, "month": 1, "day": 31}, "price": {"currency_code": "EUR", "units": "5"}, "rate": {"value": "B8Y=", "precision": 4, "scale": 2}}'
    message: common.Sale
    java: 0000000176000a0708ea0f1001181f12070a0345555210051a080a0207c610041802

protobuf-class-options:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema32 |
        syntax = "proto3";
        package options;

        option optimize_for = SPEED;
        option go_package = "example.com/options";

        message Item {
          reserved 4;
          reserved 9 to 11;
          reserved 100 to max;
          reserved "old";

          option deprecated = true;

          string item_name = 1 [
            deprecated = true,
            json_name = "title"
          ];
          repeated int32 sizes = 2 [packed = false];
          .options.State state = 3;
        }
        enum State {
          reserved 5 to 7;
          option allow_alias = true;
          NEW = 0;
          OPEN = 1;
          STARTED = 1 [deprecated = true];
        }

        service Items {
          rpc Watch (.options.Item) returns (stream .options.Item) {
            option idempotency_level = NO_SIDE_EFFECTS;
          };
        }
    response: {id: 375, version: 1, guid: 8cb514ef-f720-5fdb-b1ec-7033dfb50e26, schemaType: PROTOBUF, schema: *schema32}
  - request: GET /schemas/ids/375?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 8cb514ef-f720-5fdb-b1ec-7033dfb50e26, schemaType: PROTOBUF, schema: *schema32}
  - record: value
    json: '{"item_name": "a", "sizes": [1, 2], "state": "OPEN"}'
    message: options.Item
    java: 0000000177000a0161100110021801

protobuf-class-options-lookup-normalize:
  steps:
  - request: POST /subjects/t-value/versions?normalize=true
    body:
      schema: |
        syntax = "proto3";
        package options;
        option optimize_for = SPEED;
        option go_package = "example.com/options";
        message Item {
          option deprecated = true;
          reserved 4, 9 to 11, 100 to max;
          reserved "old";
          string item_name = 1 [json_name = "title", deprecated = true];
          repeated int32 sizes = 2 [packed = false];
          State state = 3;
        }
        enum State { option allow_alias = true; NEW = 0; OPEN = 1; STARTED = 1 [deprecated = true]; reserved 5 to 7; }
        service Items { rpc Watch(Item) returns (stream Item) { option idempotency_level = NO_SIDE_EFFECTS; } }
      schemaType: PROTOBUF
    response:
      id: 376
      version: 1
      guid: ddc7de52-27c0-cc07-fcad-acca6768a42c
      schemaType: PROTOBUF
      schema: &schema33 |
        syntax = "proto3";
        package options;

        option go_package = "example.com/options";
        option optimize_for = SPEED;

        message Item {
          reserved 4;
          reserved 9 to 11;
          reserved 100 to max;
          reserved "old";

          option deprecated = true;

          string item_name = 1 [
            deprecated = true,
            json_name = "title"
          ];
          repeated int32 sizes = 2 [packed = false];
          .options.State state = 3;
        }
        enum State {
          reserved 5 to 7;
          option allow_alias = true;
          NEW = 0;
          OPEN = 1;
          STARTED = 1 [deprecated = true];
        }

        service Items {
          rpc Watch (.options.Item) returns (stream .options.Item) {
            option idempotency_level = NO_SIDE_EFFECTS;
          };
        }
  - request: POST /subjects/t-value?normalize=true&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema32}
    response: {subject: t-value, version: 1, id: 376, guid: ddc7de52-27c0-cc07-fcad-acca6768a42c, schemaType: PROTOBUF, schema: *schema33}
  - request: GET /schemas/ids/376?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: ddc7de52-27c0-cc07-fcad-acca6768a42c, schemaType: PROTOBUF, schema: *schema33}
  - record: value
    json: '{"item_name": "a", "sizes": [1, 2], "state": "OPEN"}'
    message: options.Item
    java: 0000000178000a0161100110021801

protobuf-class-custom-options:
  steps:
  - request: POST /subjects/rules.proto/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema34 |
        syntax = "proto3";
        package rules;

        import "google/protobuf/descriptor.proto";

        message Range {
          int32 min = 1;
          repeated string tags = 2;
        }

        extend .google.protobuf.FieldOptions {
          .rules.Range range = 50001;
          bool secret = 50002;
        }
        extend .google.protobuf.MessageOptions {
          string owner = 50003;
        }
    response: {id: 377, version: 1, guid: a5a04c8f-e15d-dda7-ad3f-b7d3b54123f9, schemaType: PROTOBUF, schema: *schema34}
  - request: POST /subjects/rules.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema34}
    response: {subject: rules.proto, version: 1, id: 377, guid: a5a04c8f-e15d-dda7-ad3f-b7d3b54123f9, schemaType: PROTOBUF, schema: *schema34}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: rules.proto, subject: rules.proto, version: 1}
      schema: &schema35 |
        syntax = "proto3";
        package custom;

        import "rules.proto";

        message Item {
          option (rules.owner) = "shop \"a\"";

          int32 n = 1 [
            (rules.range) = {
              min: -1,
              tags: [
                "a",
                "b"
              ]
            },
            (rules.secret) = true
          ];
        }
    response: {id: 378, version: 1, guid: 16cc4d1a-dcfb-91ca-7609-81746a3a8487, schemaType: PROTOBUF, references: [{name: rules.proto, subject: rules.proto, version: 1}], schema: *schema35}
  - request: GET /subjects/rules.proto/versions/1?deleted=true
    response: {subject: rules.proto, version: 1, id: 377, guid: a5a04c8f-e15d-dda7-ad3f-b7d3b54123f9, schemaType: PROTOBUF, schema: *schema34}
  - request: GET /schemas/ids/378?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 16cc4d1a-dcfb-91ca-7609-81746a3a8487, schemaType: PROTOBUF, schema: *schema35, references: [{name: rules.proto, subject: rules.proto, version: 1}]}
  - record: value
    json: '{"n": 1}'
    message: custom.Item
    java: 000000017a000801

protobuf-class-custom-options-normalize:
  steps:
  - request: POST /subjects/rules.proto/versions?normalize=true
    body: {schemaType: PROTOBUF, schema: *schema34}
    response: {id: 379, version: 1, guid: a5a04c8f-e15d-dda7-ad3f-b7d3b54123f9, schemaType: PROTOBUF, schema: *schema34}
  - request: POST /subjects/rules.proto?normalize=true&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema34}
    response: {subject: rules.proto, version: 1, id: 379, guid: a5a04c8f-e15d-dda7-ad3f-b7d3b54123f9, schemaType: PROTOBUF, schema: *schema34}
  - request: POST /subjects/t-value/versions?normalize=true
    body: {schemaType: PROTOBUF, references: [{name: rules.proto, subject: rules.proto, version: 1}], schema: *schema35}
    response: {id: 380, version: 1, guid: 16cc4d1a-dcfb-91ca-7609-81746a3a8487, schemaType: PROTOBUF, references: [{name: rules.proto, subject: rules.proto, version: 1}], schema: *schema35}
  - request: GET /subjects/rules.proto/versions/1?deleted=true
    response: {subject: rules.proto, version: 1, id: 379, guid: a5a04c8f-e15d-dda7-ad3f-b7d3b54123f9, schemaType: PROTOBUF, schema: *schema34}
  - request: GET /schemas/ids/380?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 16cc4d1a-dcfb-91ca-7609-81746a3a8487, schemaType: PROTOBUF, schema: *schema35, references: [{name: rules.proto, subject: rules.proto, version: 1}]}
  - record: value
    json: '{"n": 1}'
    message: custom.Item
    java: 000000017c000801

protobuf-class-confluent-meta:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema36 |
        syntax = "proto3";
        package meta;

        import "confluent/meta.proto";

        message Item {
          option (confluent.message_meta) = {
            doc: "An item"
          };

          string mail = 1 [(confluent.field_meta) = {
            doc: "Mail",
            params: [
              {
                key: "a",
                value: "b"
              }
            ],
            tags: [
              "PII"
            ]
          }];
        }
    response: {id: 381, version: 1, guid: a68d7148-1201-0991-bae9-837d442d2e29, schemaType: PROTOBUF, schema: *schema36}
  - request: GET /schemas/ids/381?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: a68d7148-1201-0991-bae9-837d442d2e29, schemaType: PROTOBUF, schema: *schema36}
  - record: value
    json: '{"mail": "a"}'
    message: meta.Item
    java: 000000017d000a0161

protobuf-class-proto2:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema37 |
        package second;

        message Old {
          required int32 id = 1;
          optional string name = 2 [default = "a\"b\n"];
          optional bytes raw = 3 [default = ab];
          optional double rate = 4 [default = inf];
          repeated int32 sizes = 5 [packed = true];
          optional .second.Old.Kind kind = 6 [default = B];

          extensions 100 to 199;

          enum Kind {
            A = 1;
            B = 2;
          }
        }

        extend .second.Old {
          optional int32 extra = 100;
        }
    response: {id: 382, version: 1, guid: 613c4d70-5e20-b77c-23b7-7e77862893a1, schemaType: PROTOBUF, schema: *schema37}
  - request: GET /schemas/ids/382?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 613c4d70-5e20-b77c-23b7-7e77862893a1, schemaType: PROTOBUF, schema: *schema37}
  - record: value
    json: '{"id": 0, "sizes": [1, 2], "kind": "A"}'
    message: second.Old
    java: 000000017e0008002a0201023001

protobuf-dynamic-without-package:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema38 |
        syntax = "proto3";

        message A {
          B b = 1;
        }
        message B {
          repeated A a = 1;
        }
    response: {id: 383, version: 1, guid: 6fd3c604-a22d-979f-69a8-76c62e837226, schemaType: PROTOBUF, schema: *schema38}
  - request: GET /schemas/ids/383?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 6fd3c604-a22d-979f-69a8-76c62e837226, schemaType: PROTOBUF, schema: *schema38}
  - record: value
    json: '{"a": [{"b": {}}]}'
    message: B
    java: 000000017f02020a020a00

protobuf-class-key:
  steps:
  - request: POST /subjects/t-key/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema39 |
        syntax = "proto3";
        package plain;

        message Order {
          int64 id = 1;
          string note = 2;
        }
        message Refund {
          int64 id = 1;
        }
    response: {id: 384, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/ids/384?fetchMaxId=false&subject=t-key
    response: {subject: t-key, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - record: key
    json: '{"id": "7"}'
    message: plain.Refund
    java: 000000018002020807
  - request: GET /schemas/guids/36a42493-8fd4-4386-ff92-1a1ae5a5b64b
    response: {guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/guids/36a42493-8fd4-4386-ff92-1a1ae5a5b64b/ids
    client: logctl
    response:
    - context: .
      id: 384
  - record: key
    json: '{"id": "7"}'
    message: plain.Refund
    java: 0807
    header: 0136a424938fd44386ff921a1ae5a5b64b0202

protobuf-class-record-name-strategy:
  steps:
  - request: POST /subjects/plain.Order/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema39}
    response: {id: 385, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/ids/385?fetchMaxId=false&subject=t-value
    response: {subject: plain.Order, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - record: value
    json: '{"id": "7", "note": "a"}'
    message: plain.Order
    java: 0000000181000807120161
  - request: POST /subjects/plain.Refund/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema39}
    response: {id: 385, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/ids/385?fetchMaxId=false&subject=t-value
    response: {subject: plain.Order, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - record: value
    json: '{"id": "7"}'
    message: plain.Refund
    java: 000000018102020807

protobuf-class-topic-record-name-strategy:
  steps:
  - request: POST /subjects/t-plain.Refund/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema39}
    response: {id: 386, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/ids/386?fetchMaxId=false&subject=t-value
    response: {subject: t-plain.Refund, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - record: value
    json: '{"id": "7"}'
    message: plain.Refund
    java: 000000018202020807
  - request: POST /subjects/t-plain.Order?normalize=false&deleted=false
    body: {schemaType: PROTOBUF, schema: *schema39}
    response: {error_code: 40401}

protobuf-class-id-in-header:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema39}
    response: {id: 387, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/guids/36a42493-8fd4-4386-ff92-1a1ae5a5b64b
    response: {guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - request: GET /schemas/guids/36a42493-8fd4-4386-ff92-1a1ae5a5b64b/ids
    client: logctl
    response:
    - context: .
      id: 387
  - request: GET /schemas/ids/387
    client: logctl
    response: {subject: t-value, version: 1, guid: 36a42493-8fd4-4386-ff92-1a1ae5a5b64b, schemaType: PROTOBUF, schema: *schema39}
  - record: value
    json: '{"id": "7", "note": "a"}'
    message: plain.Order
    java: 0807120161
    header: 0136a424938fd44386ff921a1ae5a5b64b00
  - record: value
    json: '{}'
    message: plain.Order
    java: ''
    header: 0136a424938fd44386ff921a1ae5a5b64b00

protobuf-class-latest-version-in-another-order:
  steps:
  - request: POST /subjects/t-value/versions
    body:
      schema: |-
        syntax = "proto3";
        package plain;
        // Refunds come first.
        message Refund { int64 id = 1; }
        message Order { string note = 2; int64 id = 1; bool rush = 3; }
      schemaType: PROTOBUF
    response:
      id: 388
      version: 1
      guid: 1f0a8eb0-f147-cd0c-f78d-c0dacb34ae1b
      schemaType: PROTOBUF
      schema: &schema40 |
        syntax = "proto3";
        package plain;

        message Refund {
          int64 id = 1;
        }
        message Order {
          string note = 2;
          int64 id = 1;
          bool rush = 3;
        }
  - request: GET /subjects/t-value/versions/latest
    response: {subject: t-value, version: 1, id: 388, guid: 1f0a8eb0-f147-cd0c-f78d-c0dacb34ae1b, schemaType: PROTOBUF, schema: *schema40}
  - request: GET /schemas/ids/388?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 1f0a8eb0-f147-cd0c-f78d-c0dacb34ae1b, schemaType: PROTOBUF, schema: *schema40}
  - record: value
    json: '{"id": "7", "note": "a"}'
    message: plain.Order
    java: 000000018402020807120161

protobuf-dynamic-evolution-with-map:
  steps:
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema41 |
        syntax = "proto3";

        message M {
          repeated mEntry m = 1;

          message mEntry {
            option map_entry = true;
          
            string key = 1;
            int32 value = 2;
          }
        }
    response: {id: 389, version: 1, guid: 85f1d496-534c-023b-27c2-3f53967f148f, schemaType: PROTOBUF, schema: *schema41}
  - request: GET /schemas/ids/389?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: 85f1d496-534c-023b-27c2-3f53967f148f, schemaType: PROTOBUF, schema: *schema41}
  - record: value
    json: '{"m": {"a": 1}}'
    message: M
    java: 0000000185000a050a01611001
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema42 |
        syntax = "proto3";

        message M {
          repeated mEntry m = 1;
          string s = 2;

          message mEntry {
            option map_entry = true;
          
            string key = 1;
            int32 value = 2;
          }
        }
    response: {id: 390, version: 2, guid: ef526448-330b-4dab-724b-6b7f84161461, schemaType: PROTOBUF, schema: *schema42}
  - request: GET /schemas/ids/390?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 2, guid: ef526448-330b-4dab-724b-6b7f84161461, schemaType: PROTOBUF, schema: *schema42}
  - record: value
    json: '{"s": "x"}'
    message: M
    java: 000000018600120178
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: |
        syntax = "proto3";

        message M {
          repeated mEntry m = 1;

          message mEntry {
            option map_entry = true;
          
            string key = 1;
            string value = 2;
          }
        }
    response: {error_code: 40901}

protobuf-class-well-known-type-at-the-top:
  steps:
  - request: POST /subjects/Timestamp-value/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema29}
    response: {id: 439, version: 1, guid: 95114fce-a2b6-107e-56c9-8aa75a4c036c, schemaType: PROTOBUF, schema: *schema29}
  - request: GET /schemas/ids/439?fetchMaxId=false&subject=Timestamp-value
    response: {subject: Timestamp-value, version: 1, guid: 95114fce-a2b6-107e-56c9-8aa75a4c036c, schemaType: PROTOBUF, schema: *schema29}
  - record: value
    json: '"2026-01-31T12:00:00Z"'
    message: google.protobuf.Timestamp
    java: 00000001b70008c0ddf7cb06
  - request: POST /subjects/Struct-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema43 |
        syntax = "proto3";
        package google.protobuf;

        option java_package = "com.google.protobuf";
        option java_outer_classname = "StructProto";
        option java_multiple_files = true;
        option go_package = "google.golang.org/protobuf/types/known/structpb";
        option cc_enable_arenas = true;
        option objc_class_prefix = "GPB";
        option csharp_namespace = "Google.Protobuf.WellKnownTypes";

        message Struct {
          repeated .google.protobuf.Struct.FieldsEntry fields = 1 [json_name = "fields"];

          message FieldsEntry {
            option map_entry = true;
          
            string key = 1 [json_name = "key"];
            .google.protobuf.Value value = 2 [json_name = "value"];
          }
        }
        message Value {
          oneof kind {
            .google.protobuf.NullValue null_value = 1 [json_name = "nullValue"];
            double number_value = 2 [json_name = "numberValue"];
            string string_value = 3 [json_name = "stringValue"];
            bool bool_value = 4 [json_name = "boolValue"];
            .google.protobuf.Struct struct_value = 5 [json_name = "structValue"];
            .google.protobuf.ListValue list_value = 6 [json_name = "listValue"];
          }
        }
        message ListValue {
          repeated .google.protobuf.Value values = 1 [json_name = "values"];
        }
        enum NullValue {
          NULL_VALUE = 0;
        }
    response: {id: 440, version: 1, guid: 45fece7a-8624-373a-e104-fc439313e744, schemaType: PROTOBUF, schema: *schema43}
  - request: GET /schemas/ids/440?fetchMaxId=false&subject=Struct-value
    response: {subject: Struct-value, version: 1, guid: 45fece7a-8624-373a-e104-fc439313e744, schemaType: PROTOBUF, schema: *schema43}
  - record: value
    json: '{"a": [1.5, null], "fields": "x"}'
    message: google.protobuf.Struct
    java: 00000001b8000a160a01611211320f0a0911000000000000f83f0a0208000a0d0a066669656c647312031a0178
  - request: POST /subjects/Int64Value-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      schema: &schema44 |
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
    response: {id: 441, version: 1, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema44}
  - request: GET /schemas/ids/441?fetchMaxId=false&subject=Int64Value-value
    response: {subject: Int64Value-value, version: 1, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema44}
  - record: value
    json: '{"value": "5"}'
    message: google.protobuf.Int64Value
    java: 00000001b902040805

protobuf-class-struct-and-wrappers-as-references:
  steps:
  - request: POST /subjects/google%2Fprotobuf%2Fstruct.proto/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema43}
    response: {id: 442, version: 1, guid: 45fece7a-8624-373a-e104-fc439313e744, schemaType: PROTOBUF, schema: *schema43}
  - request: POST /subjects/google%2Fprotobuf%2Fstruct.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema43}
    response: {subject: google/protobuf/struct.proto, version: 1, id: 442, guid: 45fece7a-8624-373a-e104-fc439313e744, schemaType: PROTOBUF, schema: *schema43}
  - request: POST /subjects/google%2Fprotobuf%2Fwrappers.proto/versions?normalize=false
    body: {schemaType: PROTOBUF, schema: *schema44}
    response: {id: 443, version: 1, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema44}
  - request: POST /subjects/google%2Fprotobuf%2Fwrappers.proto?normalize=false&deleted=true
    body: {schemaType: PROTOBUF, schema: *schema44}
    response: {subject: google/protobuf/wrappers.proto, version: 1, id: 443, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema44}
  - request: POST /subjects/t-value/versions?normalize=false
    body:
      schemaType: PROTOBUF
      references:
      - {name: google/protobuf/struct.proto, subject: google/protobuf/struct.proto, version: 1}
      - {name: google/protobuf/wrappers.proto, subject: google/protobuf/wrappers.proto, version: 1}
      schema: &schema45 |
        syntax = "proto3";
        package frees;

        import "google/protobuf/struct.proto";
        import "google/protobuf/wrappers.proto";

        message Free {
          .google.protobuf.Struct s = 1;
          .google.protobuf.StringValue w = 2;
          .google.protobuf.Value v = 3;
        }
    response: {id: 444, version: 1, guid: c9c38fda-0955-93f5-0546-1c4cf61e9ccb, schemaType: PROTOBUF, references: [{name: google/protobuf/struct.proto, subject: google/protobuf/struct.proto, version: 1}, {name: google/protobuf/wrappers.proto, subject: google/protobuf/wrappers.proto, version: 1}], schema: *schema45}
  - request: GET /subjects/google%2Fprotobuf%2Fstruct.proto/versions/1?deleted=true
    response: {subject: google/protobuf/struct.proto, version: 1, id: 442, guid: 45fece7a-8624-373a-e104-fc439313e744, schemaType: PROTOBUF, schema: *schema43}
  - request: GET /subjects/google%2Fprotobuf%2Fwrappers.proto/versions/1?deleted=true
    response: {subject: google/protobuf/wrappers.proto, version: 1, id: 443, guid: 6fca5a04-9e02-27ac-5274-1b88b3e529a2, schemaType: PROTOBUF, schema: *schema44}
  - request: GET /schemas/ids/444?fetchMaxId=false&subject=t-value
    response: {subject: t-value, version: 1, guid: c9c38fda-0955-93f5-0546-1c4cf61e9ccb, schemaType: PROTOBUF, schema: *schema45, references: [{name: google/protobuf/struct.proto, subject: google/protobuf/struct.proto, version: 1}, {name: google/protobuf/wrappers.proto, subject: google/protobuf/wrappers.proto, version: 1}]}
  - record: value
    json: '{"s": {"a": [1.5, null]}, "w": "x", "v": "y"}'
    message: frees.Free
    java: 00000001bc000a180a160a01611211320f0a0911000000000000f83f0a02080012030a01781a031a0179
