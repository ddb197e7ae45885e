package aggregate

// Registered maps every name and alias to its function.
var Registered = registry
