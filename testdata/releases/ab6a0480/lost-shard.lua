#!lua name=gosentinel_lost_shard
redis.register_function('gosentinel_lost_shard', function() return 1 end)