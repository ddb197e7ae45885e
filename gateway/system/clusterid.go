package system

// clusterTable lets a client tell a restored cluster from its original, whose tables can have the same ids.
var clusterTable = define("cluster", func(s *State, r *rows) { r.add(s.Meta.ClusterID) }, text("cluster_id"))
