namespace Wiber.Simulation.Checks;

/// <summary>The simulation found something that must not be.</summary>
internal class SimulationException(string message, Exception? inner = null) : Exception(message, inner);
