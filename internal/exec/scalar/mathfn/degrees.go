package mathfn

import "math"

// The functions in degrees are exact at the multiples of 30 and 45 that have a rational
// result.

const radiansPerDegree = math.Pi / 180

// quadrantSine is the sine of an angle from 0 to 90 degrees.
func quadrantSine(x float64) float64 {
	switch {
	case x == 30:
		return 0.5
	case x > 45:
		return math.Cos((90 - x) * radiansPerDegree)
	}
	return math.Sin(x * radiansPerDegree)
}

func sind(x float64) float64 {
	x = math.Remainder(x, 360)
	size := math.Abs(x)
	return math.Copysign(quadrantSine(min(size, 180-size)), x) + 0 // adding zero turns -0 into 0
}

func cosd(x float64) float64 { return sind(90 - math.Abs(math.Remainder(x, 360))) }
func tand(x float64) float64 { return sind(x)/cosd(x) + 0 }
func cotd(x float64) float64 { return cosd(x)/sind(x) + 0 }

func asind(x float64) float64 {
	if math.Abs(x) == 0.5 {
		return 60 * x
	}
	return asin(x) / radiansPerDegree
}

func acosd(x float64) float64 {
	if math.Abs(x) == 0.5 {
		return 90 - 60*x
	}
	return acos(x) / radiansPerDegree
}

func atand(x float64) float64 { return math.Atan(x) / radiansPerDegree }
